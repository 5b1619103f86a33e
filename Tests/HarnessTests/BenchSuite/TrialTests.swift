import Glibc
import TestSupport
import Testing

@testable import BenchSuite
@testable import LoadGenerator

@Suite struct TrialTests {
    @Test func readsSizesOfStores() {
        #expect(StoreSize("5") == StoreSize(keys: 5, valueSizeBytes: 128))
        #expect(StoreSize("5x4096")?.text == "5x4096")
        for bad in ["", "x", "5x", "x5", "0", "5x-1", "1x2x3", "5k"] {
            #expect(StoreSize(bad) == nil)
        }
    }

    @Test func tablesShowRatiosAndRates() {
        let size = StoreSize(keys: 9, valueSizeBytes: 1 << 20)
        let restart = RestartTrials.Row(
            server: "a", size: size, residentBytes: 4 << 20, diskBytes: 2 << 20, seconds: 1.5,
            peakBytes: 5 << 20)
        #expect(RestartTrials.table([restart]).hasSuffix("| 1.50 s | 4 MiB | 5 MiB | 1.25 |"))
        let catchUp = CatchUpTrials.Row(server: "a", size: size, gap: 8, seconds: 2, peakBytes: 0)
        #expect(CatchUpTrials.table([catchUp]).hasSuffix("| 8 | 2.00 s | 4 | 4.0 MiB | 0 MiB |"))
    }

    @Test func theCeilingIsThatOfTheBusiestThreadThatCannotBeMultiplied() {
        let row = ThreadTrials.Row(
            server: "a", load: .v3Put, leader: ["kvd-engine": 2, "kvd-client": 9, "kvd-wal": 1],
            follower: ["kvd-engine": 1, "kvd-apply": 4, "kvd-memory": 0.5])
        let lines = ThreadTrials.table([row]).split(separator: "\n")
        #expect(lines[2].hasSuffix("| 2.0 µs | 9.0 µs | 1.0 µs | 0.0 µs | 0.0 µs | 250000/s |"))
        #expect(lines[3].hasSuffix("| follower | 1.0 µs | 0.0 µs | 0.0 µs | 4.0 µs | 0.5 µs |  |"))
        #expect(lines[0].hasSuffix("| `kvd-apply` | others | ceiling |"))
        #expect(ThreadTrials.inUseTable([row]) == nil)
    }

    @Test func theTableOfLoadsInUseComparesRatesAndShowsMissingReads() throws {
        let fast = ThreadTrials.Row(
            server: "a", load: .v2InUse, writesPerSecond: 500, cpuMicroseconds: 2,
            readsPerSecond: 899)
        let slow = ThreadTrials.Row(
            server: "b", load: .v2InUse, writesPerSecond: 20, cpuMicroseconds: 9, readsPerSecond: 7)
        let table = try #require(ThreadTrials.inUseTable([fast, slow]))
        #expect(table.hasSuffix("| 500/s | 2.0 µs | 20/s, **only 7 gets/s** | 9.0 µs | 25.0 |"))
    }

    @Test func silenceMissingEventsAndFailuresAreFaults() {
        var recorder = Recorder(measureFrom: 0)
        #expect(recorder.fault == "no request was answered")
        recorder.succeeded(InFlightQueue.Request(.put, intended: 0), now: 1000)
        #expect(recorder.fault == nil)
        recorder.causedEventCount = 3
        #expect(recorder.fault == "the watchers got only 0 of 3 events")
        recorder.failed(.watchEnded, now: 1000)
        #expect(recorder.fault == "watch-ended: 1")
    }

    @Test func replicationAloneCommitsOnAllMembers() throws {
        let row = try ReplicationTrial(inFlightCount: 64, load: .milliseconds(500)).run()
        #expect(row.entriesPerSecond > 0)
        #expect(row.leaderMicroseconds > 0 && row.followerMicroseconds > 0)
    }

    @Test func theV3TableComparesMediansAndShowsEveryFault() {
        var results = V3Results(servers: ["a", "b"], largeStore: StoreSize(keys: 9))
        for (rate, faults) in [(100.0, 2), (900, 0), (400, 0)] {
            results.add(
                .init(figure: rate, cpuMicroseconds: 5, faultsCount: faults), .put, server: "a")
        }
        results.add(.init(figure: 100, cpuMicroseconds: 50), .put, server: "b")
        results.add(.init(figure: 1e6, peakBytes: 1 << 20), .restart, server: "a")
        results.add(.init(figure: 3e6), .restart, server: "b")
        let rows = results.table.split(separator: "\n").dropFirst(2)
        #expect(rows.count == 2)
        #expect(
            rows[2].hasSuffix(
                "| 400/s, 5.0 µs of CPU, **2 failed** | 100/s, 50.0 µs of CPU | 4.0 × |"))
        #expect(rows[3].hasSuffix("| 1.00 s, peak 1 MiB | 3.00 s, peak 0 MiB | 3.0 × |"))
    }

    @Test func aProxyWithADelayForwardsEverythingLateInBothDirections() throws {
        let listener = try Socket.listen()
        defer { Socket.close(listener) }
        let proxy = try PeerProxy(delay: .milliseconds(30))
        defer { proxy.stop() }
        let port = try proxy.listen(for: 1, at: Socket.port(of: listener))
        let near = try Socket.connecting(to: Socket.loopback(port))
        defer { Socket.close(near) }
        try #require(Socket.wait(listener, for: POLLIN, within: .seconds(30)))
        let far = try #require(Socket.accepted(listener))
        defer { Socket.close(far) }
        let large = Array(repeatElement(Array(0...UInt8(250)), count: 1000).joined())
        for (bytes, from, to) in [([1], near, far), ([2], far, near), (large, near, far)] {
            let begun = ContinuousClock.now
            #expect(transfer(bytes, from: from, to: to) == bytes)
            #expect(ContinuousClock.now - begun >= .milliseconds(30))
        }
    }

    private func transfer(_ bytes: [UInt8], from: Int32, to: Int32) -> [UInt8] {
        var (rest, received) = (bytes[...], [UInt8]())
        var room = [UInt8](repeating: 0, count: 65_536)
        let deadline = ContinuousClock.now + .seconds(30)
        while received.count < bytes.count, ContinuousClock.now < deadline {
            rest.removeFirst(rest.withUnsafeBytes { Socket.send(from, $0) } ?? 0)
            let result = room.withUnsafeMutableBytes { Socket.receive(to, into: $0) }
            if case .bytes(let count) = result { received += room[..<count] } else { usleep(500) }
        }
        return received
    }
}

import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// A member catches up from the log on disk, or receives snapshots over a faulty connection, on
/// real processes.
@Suite(.long, .serialized) struct CatchingUpTests {
    /// Values that do not compress, 6 MB in all.
    private static let keyCount = 100
    private static let valueBytes = 60_000

    private let folder: TemporaryDirectory
    private var setups: [MemberSetup]
    /// Forwards connections to the third member's peer port.
    private let proxy: PeerProxy

    init() throws {
        let folder = try TemporaryDirectory()
        (self.folder, proxy) = (folder, try PeerProxy())
        setups = try (1...3).map { try MemberSetup("m\($0)", in: folder) }
        try setups[2].advertise(proxy, as: 3)
    }

    private func start(_ n: Int) throws -> KvdProcess {
        // By bytes, as the number of SYNC commands depends on the machine's speed.
        let snapshots = ["--snapshot-bytes", "\((Self.keyCount - 2) * Self.valueBytes)"]
        return try setups[n].start(.new(setups), adding: MemberSetup.fastTiming + snapshots)
    }

    private static func value(_ n: Int) -> String {
        var state = UInt64(n) &+ 1
        let letters = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)
        let bytes = (0..<valueBytes).map { _ in
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return letters[Int(state >> 33) % letters.count]
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Fills a cluster of three while its third member is stopped. `body` starts it.
    ///
    /// - Parameter isLogRotten: damages the others' logs, so that it needs a snapshot.
    private func withLaggingMember(
        _ faults: [TransferFault], isLogRotten: Bool = true, _ body: ([KvdProcess]) throws -> Void
    ) throws {
        defer { proxy.stop() }
        proxy.disturbTransfers(faults)
        var members = try (0..<3).map { try start($0) }
        for member in members { try member.waitReady() }
        members[2].stop(SIGKILL)
        let client = try HTTPConnection(port: setups[0].clientPort)
        for n in 0..<Self.keyCount {
            let put = try client.request("PUT", "/v2/keys/\(n)", form: "value=\(Self.value(n))")
            try #require(put.status == 201, "\(put.text)")
        }
        // After a restart, a member's log in memory begins after its snapshot.
        for n in 0..<2 {
            try waitUntil("a snapshot of \(n)") { members[n].log.contains("saved snapshot") }
            members[n].stop(SIGKILL)
            members[n] = try start(n)
        }
        for n in 0..<2 { try members[n].waitReady() }
        if isLogRotten { for n in 0..<2 { try damageLog(of: n) } }
        try body(members)
    }

    private func damageLog(of n: Int) throws {
        let segment = "m\(n + 1).etcd/member/wal/0000000000000000-0000000000000000.wal"
        let file = try #require(FileHandle(forUpdatingAtPath: folder.path(segment)))
        try file.seek(toOffset: 1_000_000)
        try file.write(contentsOf: Data("-rotten-".utf8))
        try file.close()
    }

    @Test func aRestartedLeaderSendsItsLogFromTheDisk() throws {
        try withLaggingMember([], isLogRotten: false) { members in
            let third = try start(2)
            try waitForAll(on: 2)
            #expect(!third.log.contains("received a snapshot"))
            let leader = try #require(
                (0..<2).first { members[$0].log.contains("catches up from the log on disk") })
            let page = try HTTPConnection(port: setups[leader].clientPort).request(
                "GET", "/metrics"
            ).text
            #expect(page.contains("\nkvd_catch_up_entries_total "))
            #expect(!page.contains("\nkvd_catch_up_entries_total 0\n"))
        }
    }

    private func waitForAll(on n: Int) throws {
        for key in [0, Self.keyCount / 2, Self.keyCount - 1] {
            try waitUntil("key \(key) on \(n)", within: .seconds(60)) {
                guard let client = try? HTTPConnection(port: setups[n].clientPort),
                    let get = try? client.request("GET", "/v2/keys/\(key)")
                else { return false }
                return get.node["value"] as? String == Self.value(key)
            }
        }
    }

    @Test func goesOnWhereItWasCutOffAndBeginsAnewWhenDamaged() throws {
        let faults: [TransferFault] = [
            .cut(after: 3_000_000), .cut(after: 200_000), .flip(at: 500_000),
        ]
        try withLaggingMember(faults) { members in
            let third = try start(2)
            try waitForAll(on: 2)
            try third.waitForLog("received a snapshot at index")
            let passed = proxy.transferredBytes
            #expect(passed.count >= 4, "\(passed)")
            guard passed.count >= 4 else { return }
            // The fourth request sent the whole file again. The first three together sent it once.
            let whole = passed[3]
            #expect(passed[0] + passed[1] + passed[2] < whole + whole / 5, "\(passed)")
            // The damage is found at the end of the third request.
            try third.waitForLog("cannot receive a snapshot")
            #expect(whole > 5_000_000)
            let log = members[0].log + members[1].log
            #expect(log.contains(", from byte "))
            #expect(log.contains("the log on disk is damaged"))
        }
    }

    /// Kills the receiver in the middle of a transfer.
    @Test func goesOnWhereItWasAfterARestart() throws {
        try withLaggingMember([.stall(at: 4_000_000)]) { members in
            let snapshots = folder.path("m3.etcd/member/snap")
            func partial() throws -> (name: String, bytes: Int)? {
                let names = try FileManager.default.contentsOfDirectory(atPath: snapshots)
                guard let name = names.first(where: { $0.hasSuffix(".part") }) else { return nil }
                let file = try FileManager.default.attributesOfItem(
                    atPath: "\(snapshots)/\(name)")
                return (name, file[.size] as? Int ?? 0)
            }
            let third = try start(2)
            // All bytes before the stall have been written.
            try waitUntil("the middle of it", within: .seconds(60)) {
                try partial().map { $0.bytes > 3_500_000 } ?? false
            }
            third.stop(SIGKILL)
            let left = try #require(try partial())
            proxy.releaseTransfers()
            let again = try start(2)
            try waitForAll(on: 2)
            try again.waitForLog("bytes of the snapshot")
            let passed = proxy.transferredBytes
            let last = try #require(passed.last)
            // The rest was sent, from the last whole block on.
            #expect(passed.count >= 2 && last < 6_500_000 - 3_000_000, "\(passed), \(left)")
            let log = members[0].log + members[1].log
            #expect(log.contains(", from byte "), "\(log)")
            #expect(try partial() == nil)
            #expect(again.log.components(separatedBy: "received a snapshot at index").count == 2)
        }
    }

    /// A stalled transfer does not delay writes.
    @Test func writesGoOnWhileATransferIsStuck() throws {
        try withLaggingMember([.stall(at: 1_000_000)]) { members in
            let third = try start(2)
            try waitUntil("the transfer", within: .seconds(60)) {
                proxy.transferredBytes.first ?? 0 > 500_000
            }
            let client = try HTTPConnection(port: setups[0].clientPort, timeout: .seconds(3))
            let until = ContinuousClock.now + .seconds(3)
            var count = 0
            while ContinuousClock.now < until || count < 10 {
                let put = try client.request("PUT", "/v2/keys/more/\(count)", form: "value=1")
                try #require(put.status == 201, "\(put.text)")
                count += 1
            }
            proxy.releaseTransfers()
            try waitForAll(on: 2)
            try waitUntil("what came meanwhile") {
                let get = try HTTPConnection(port: setups[2].clientPort)
                    .request("GET", "/v2/keys/more/\(count - 1)")
                return get.status == 200
            }
            // The transfer was not repeated.
            #expect(proxy.transferredBytes.count == 1, "\(proxy.transferredBytes)")
            #expect(third.log.components(separatedBy: "received a snapshot at index").count == 2)
        }
    }
}

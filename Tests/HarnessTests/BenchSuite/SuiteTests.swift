import CKvd
import Foundation
import Histogram
import Platform
import Synchronization
import TestSupport
import Testing

@testable import BenchSuite
@testable import LoadGenerator

@Suite struct MachineTests {
    @Test func namesServerByVersion() {
        #expect(ServerProgram.version(in: "etcd Version: 3.4.23\nGit SHA: 1.2") == "3.4.23")
        #expect(ServerProgram.version(in: "no version here.") == nil)
    }

    @Test func groupsThreadsByName() {
        #expect(ProcessUsage.group("kvd-client-12\n") == "kvd-client")
        #expect(ProcessUsage.group("NIO-ELT-0-#1\n") == "NIO-ELT")
        #expect(ProcessUsage.group("etcd\n") == "etcd")
    }

    @Test func countsOwnUsage() {
        let before = ProcessUsage([getpid()])
        #expect(before.residentBytes > 1 << 20)
        let end = MonotonicClock.threadCPU() + 20_000_000
        while MonotonicClock.threadCPU() < end {}
        let used = ProcessUsage([getpid()]).since(before).cpuByThread.values.reduce(0, +)
        #expect(used >= 15_000_000)
    }

    @Test func confinesNewThreadsToOneCoreAndRestoresTheCaller() throws {
        let before = kvd_affinity_count()
        let inNewThread = Atomic<Int32>(0)
        try OneCore.run {
            WorkerThread(named: "confined") {
                inNewThread.store(kvd_affinity_count(), ordering: .relaxed)
            }.join()
        }
        #expect(inNewThread.load(ordering: .relaxed) == 1)
        #expect(kvd_affinity_count() == before)
    }

    @Test func findsWrittenBytesOfDevice() {
        let table = """
             254       0 vda 90 0 720 11 60 0 4800 5 0 9 16
             259     257 nvme1n1 90 0 720 11 60 0 2 5 0 9 16
            """
        #expect(ProcessUsage.bytesWritten(to: 0xFE00, in: table) == 4800 * 512)
        #expect(ProcessUsage.bytesWritten(to: 0x11_0301, in: table) == 1024)
        #expect(ProcessUsage.bytesWritten(to: 30, in: table) == nil)
    }

    @Test func findsFileSystemOfFolder() {
        let table = """
            21 1 254:0 / / rw shared:1 - ext4 /dev/vda rw
            36 21 0:30 / /tmp rw shared:9 - tmpfs tmpfs rw
            37 21 0:31 / /tmpfiles rw - xfs /dev/sdb rw
            """
        #expect(MachineFacts.mount(of: "/tmp/kvd", in: table) == "tmpfs on tmpfs")
        #expect(MachineFacts.mount(of: "/srv/kvd", in: table) == "ext4 on /dev/vda")
        #expect(MachineFacts.mount(of: "/srv", in: "") == "unknown file system")
    }

    @Test func runsPrograms() throws {
        #expect(try Program.output(of: ["echo", "two", "words"]) == "two words\n")
        let failed = try #require(throws: BenchError.self) {
            _ = try Program.output(of: ["sh", "-c", "echo why >&2; exit 3"])
        }
        #expect("\(failed)".contains("status 3") && failed.advice.contains("why"))
        #expect(throws: BenchError.self) {
            _ = try Program.start(["/no/such/program"], log: "/dev/null")
        }
        let sleeper = try Program.start(["sleep", "60"], log: "/dev/null")
        #expect(sleeper.wait(atMost: .zero) == nil)
        sleeper.stop()
        #expect(sleeper.wait(atMost: .zero) == .killed(signal: SIGTERM))
    }
}

@Suite struct TimelineTests {
    @Test func recordsIntervalsAndGap() {
        var recorder = Recorder(measureFrom: 1000, timelineInterval: 100, timelineCount: 2)
        for (intended, now) in [
            (900, 1010), (1000, 1500), (1099, 1600), (1100, 4600), (1250, 4700),
        ] {
            let request = InFlightQueue.Request(.put, intended: Nanoseconds(intended))
            _ = recorder.answered(request, status: 200, now: Nanoseconds(now))
        }
        #expect(recorder.timeline.map(\.totalCount) == [2, 1])
        #expect(recorder.answerGapMax == 3000)
        var sum = Recorder(measureFrom: 1000)
        sum.merge(recorder)
        sum.merge(recorder)
        #expect(sum.timeline.map(\.totalCount) == [4, 2])
        #expect(sum.answerGapMax == 3000)
    }
}

@Suite struct TurnTests {
    @Test func clustersTakeEachLoadInTurns() {
        let turns = Turn.all(of: ["a", "b"], loads: [1, 8], roundCount: 2)
        let order = turns.map { "\($0.round):\($0.cluster)\($0.load)" }
        #expect(order == ["1:a1", "1:b1", "1:a8", "1:b8", "2:b1", "2:a1", "2:b8", "2:a8"])
    }
}

@Suite struct ProjectionTests {
    @Test func busiestPartLimits() {
        let projection = Projection(
            costs: ["kvd-client": 10, "kvd": 5, "kvd-wal": 1], wireBytes: 1000)
        #expect(projection.limit(cores: 4) == .init(requestsPerSecond: 200_000, bottleneck: "kvd"))
        #expect(projection.limit(cores: 2).bottleneck == "all cores")
        #expect(abs(projection.limit(cores: 2).requestsPerSecond - 125_000) < 1)
        let reads = Projection(costs: ["kvd-client": 10, "kvd-idle": 2], wireBytes: 1000)
        #expect(reads.limit(cores: 32).bottleneck == "10 Gb/s network")
    }
}

@Suite struct SuiteReportTests {
    /// Two servers with one put load each; the first is slower.
    private func sample() throws -> SuiteResult {
        func latency(_ time: Nanoseconds) throws -> BenchReport.Latency {
            var latencies = Recorder.emptyLatencies()
            latencies.record(time)
            return try #require(BenchReport.Latency(latencies))
        }
        let floor = MachineFloor(sync: try latency(200_000), roundTrip: try latency(20_000))
        var result = SuiteResult(
            machine: MachineFacts(folder: "/tmp"), date: "2026-12-19", command: "Scripts/bench",
            servers: ["one", "two"], floor: floor)
        for (server, time) in [("one", 400_000), ("two", 300_000)] {
            var plan = BenchPlan(.put, [try Endpoint(url: "http://127.0.0.1:1")])
            plan.limit = .duration(.seconds(1))
            var recorder = Recorder(measureFrom: 0)
            let request = InFlightQueue.Request(.put, intended: 0)
            for _ in 0..<1_000_000_000 / time {
                _ = recorder.answered(request, status: 200, now: Nanoseconds(time))
            }
            let report = BenchReport(
                BenchResult(
                    plan: plan, recorder: recorder, elapsedSeconds: 1, ratesEachSecond: [],
                    successCountWithWarmup: recorder.successCount, wasInterrupted: false))
            result.measurements.append(
                .init(
                    experiment: .connections, server: server, members: 1, round: 1, result: report,
                    cpuMicroseconds: ["main": 20, "log": 5], writtenBytes: 4096))
            result.sizes += [0, 1000].map {
                .init(
                    server: server, keys: $0, residentBytes: 1 << 20 + 449 * $0, diskBytes: 1 << 26)
            }
            result.timelines.append(
                .init(
                    server: server, ratePerSecond: 100, intervalSeconds: 0.5,
                    p99Microseconds: [900, nil, 1100]))
            result.failovers.append(.init(server: server, seconds: 1.25))
        }
        return result
    }

    @Test func showsLossesAndMultiples() throws {
        let text = SuiteReport(try sample(), images: "images/").markdown
        #expect(text.contains("one has the lower throughput in: put with 1 connections"))
        #expect(text.contains("| put, one | 400 µs | 2.0 fdatasyncs |"))
        #expect(text.contains("](images/latency.svg)"))
        #expect(text.contains("| one | 1000 | 1 MiB | 449 B | 64 MiB | 1.00 ms | 1.10 ms |"))
        #expect(text.contains("| one | 1 | 1.25 s | 1.25 s |"))
    }

    @Test func showsWatchersAndCPUTimes() throws {
        var result = try sample()
        result.measurements[0].result.config.connections = 64
        let watch = BenchReport.Watch(
            events: 9, eventsPerSecond: 9, missed: 1, latencyMicroseconds: result.floor.sync)
        result.fanouts = [.init(server: "one", watchers: 5, residentBytesEach: 700, result: watch)]
        let text = SuiteReport(result, images: "").markdown
        #expect(text.contains("| one | 200 µs | 200 µs | 1 | 700 B |"))
        #expect(text.contains("| 1 | put | 25.0 µs |  |"))
    }

    @Test func showsTheNoiseOfTheMachine() throws {
        var result = try sample()
        result.measurements += result.measurements + result.measurements
        result.measurements[2].result.requestsPerSecond *= 2
        result.measurements[4].result.requestsPerSecond /= 2
        result.floor.busySync = result.floor.sync
        result.floor.busySync?.p999 = 13_000
        let text = SuiteReport(result, images: "").markdown
        #expect(text.contains("| 0.75 (0.4 to 1.5) |"))
        #expect(text.contains("200 µs on idle cores and 13.00 ms on busy ones"))
    }

    /// The ratio of the two medians would be 4.
    @Test func comparesWithinEachRound() throws {
        var result = try sample()
        result.measurements += result.measurements + result.measurements
        for (index, rate) in [200.0, 100, 400, 100, 400, 200].enumerated() {
            result.measurements[index].result.requestsPerSecond = rate
            result.measurements[index].round = index / 2 + 1
        }
        #expect(SuiteReport(result, images: "").markdown.contains("| 2.00 (2.0 to 4.0) |"))
    }

    @Test func plotsTheRatesThatMostRoundsKeptUpWith() throws {
        var result = try sample()
        var measurement = result.measurements[0]
        measurement.experiment = .rate
        for (rate, lateRounds) in [(1000, 0), (2000, 1), (3000, 2)] {
            for round in 0..<3 {
                measurement.result.config.ratePerSecond = rate
                measurement.result.unsent = round < lateRounds ? 500 : 0
                result.measurements.append(measurement)
            }
        }
        let line = try #require(SuitePlots(result: result).latency.panels.first?.lines.first)
        #expect(line.points.map(\.x) == [1, 2])
    }

    @Test func roundsCalculatedRates() {
        let texts = [83_400, 999_700, 1_515_000].map(SuiteReport.rounded)
        #expect(texts == ["83,000", "1.0 million", "1.5 million"])
    }

    @Test func resultsSurviveFile() throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let folder = directory.path
        let result = try sample()
        try result.write(to: folder)
        let read = try SuiteResult(folder: folder)
        #expect(SuiteReport(read, images: "").markdown == SuiteReport(result, images: "").markdown)
    }

    @Test func fillsSection() {
        let page = "a\n<!-- begin: x -->\nold\n<!-- end: x -->\nb\n"
        #expect(
            PageSection.filled("x", of: page, with: "new")
                == "a\n<!-- begin: x -->\nnew\n<!-- end: x -->\nb\n")
        #expect(PageSection.filled("y", of: page, with: "new") == nil)
    }
}

@Suite struct PlotTests {
    @Test func imageFollowsTheme() {
        let image = Gnuplot.themed("<g id=\"gnuplot_canvas\"><g fill=\"black\">")
        #expect(image.contains("prefers-color-scheme:dark") && !image.contains("fill=\"black\""))
    }

    @Test func missingPointInterruptsLine() {
        let line = LinePlots.Line(name: "kvd", points: [(1, 2), (2, nil), (3, 4)])
        let plots = LinePlots(title: "t", panels: [.init(xLabel: "x", lines: [line])])
        #expect(plots.commands.joined(separator: "\n").contains("1.0 2.0\n\n3.0 4.0\nEND"))
    }

    @Test func readsRateOfWrk() {
        let output = "Running 4s test\nRequests/sec:  36264.51\nTransfer/sec: 9.0MB\n"
        #expect(TLSComparison.rate(in: output) == 36264.51)
    }
}

import FoundationEssentials
import Glibc
import Histogram
import LoadGenerator
import Platform

/// The least that a write and a read can take on this machine, measured in the same run.
struct MachineFloor: Codable, Sendable, Equatable {
    /// One `pwrite` of 256 bytes over existing blocks and one `fdatasync`.
    var sync: BenchReport.Latency
    /// One request and answer on a loopback connection to a server that does nothing else. Both
    /// share a core, because waking a second one can take longer than a whole read from kvd.
    var roundTrip: BenchReport.Latency
    /// `sync` while all cores are busy. A host that limits CPU time stops the machine then, which
    /// would look like a fault of the servers. nil in the results of older versions.
    var busySync: BenchReport.Latency?
}

extension MachineFloor {
    private static let fileBytes = 8 << 20
    private static let blockBytes = 256

    init(_ testbed: Testbed, duration: Duration) throws(BenchError) {
        let sync = BenchReport.Latency(try Self.syncs(in: testbed.folder, duration))
        let result = try OneCore.run { () throws(BenchError) in
            try Self.roundTrips(testbed, duration)
        }
        guard let sync, let roundTrip = BenchReport.Latency(result.recorder.allLatencies) else {
            throw BenchError(
                .badOption("the duration"), advice: "Measure the machine for longer.")
        }
        let busySync = BenchReport.Latency(try Self.busySyncs(in: testbed.folder, duration))
        self.init(sync: sync, roundTrip: roundTrip, busySync: busySync)
    }

    private static func roundTrips(
        _ testbed: Testbed, _ duration: Duration
    ) throws(BenchError) -> BenchResult {
        try TrivialServer.running { endpoint throws(BenchError) in
            var plan = BenchPlan(.get, [endpoint])
            plan.limit = .duration(duration)
            return try testbed.load(plan)
        }
    }

    private static func busySyncs(
        in folder: String, _ duration: Duration
    ) throws(BenchError) -> Recorder.Latencies {
        let end = MonotonicClock.now() + duration.nanosecondsClamped
        // With idle priority they take no time from the thread that syncs.
        let spinners = (0..<Processors.usableCount).map { _ in
            SerialWorker(named: "spinner", .idle)
        }
        defer { for spinner in spinners { spinner.stop() } }
        for spinner in spinners { spinner.submit { while MonotonicClock.now() < end {} } }
        return try syncs(in: folder, duration)
    }

    private static func syncs(
        in folder: String, _ duration: Duration
    ) throws(BenchError) -> Recorder.Latencies {
        let path = folder + "/floor"
        let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .system("open", errno) }
        defer {
            close(descriptor)
            unlink(path)
        }
        // Blocks that were written before need no change of the file system's metadata.
        // One large write would be cached in large pieces, which slow small writes down.
        let page = [UInt8](repeating: 0, count: 4096)
        let isWritten = stride(from: 0, to: fileBytes, by: page.count).allSatisfy {
            pwrite(descriptor, page, page.count, $0) == page.count
        }
        guard isWritten, fsync(descriptor) == 0 else { throw .system("writing \(path)", errno) }
        var latencies = Recorder.emptyLatencies()
        let block = [UInt8](repeating: 0x61, count: blockBytes)
        let end = MonotonicClock.now() + duration.nanosecondsClamped
        var offset = 0
        var start = MonotonicClock.now()
        while start < end {
            guard pwrite(descriptor, block, blockBytes, offset) == blockBytes,
                fdatasync(descriptor) == 0
            else { throw .system("fdatasync", errno) }
            let now = MonotonicClock.now()
            latencies.record(now - start)
            start = now
            offset = (offset + blockBytes) % fileBytes
        }
        return latencies
    }
}

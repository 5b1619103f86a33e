import ArgumentParser
import StorageIO

extension Kvctl {
    struct Check: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Check whether a machine is suitable for a member.",
            subcommands: [CheckDisk.self])
    }

    struct CheckDisk: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "disk", abstract: "Measure and assess the disk's sync latency.",
            discussion: "Writes small blocks to a file in the directory, and syncs after each.")
        @Argument(
            help: "A directory on the disk that --wal-dir or --data-dir is on.",
            completion: .directory)
        var directory = "."
        @Option(name: .shortAndLong, help: "How many syncs.")
        var count = 300

        func validate() throws {
            guard (10...100_000).contains(count) else {
                throw ValidationError("--count must be from 10 to 100000.")
            }
        }

        func run() async throws {
            let (storage, path) = (PosixStorage(), "\(directory)/.kvctl-check-disk")
            let file = try storage.open(path, for: .replacing)
            defer { try? storage.remove(path) }
            let piece = [UInt8](repeating: 0x6b, count: 4096)
            // Preallocate as kvd does, so that a sync need not change the file's size.
            try file.preallocate(sizeBytes: piece.count * count)
            try file.sync()
            var times: [Duration] = []
            for position in 0..<count {
                let start = ContinuousClock.now
                try file.write(piece, at: position * piece.count)
                try file.sync()
                times.append(ContinuousClock.now - start)
            }
            Console.print(DiskVerdict(times).text)
        }
    }
}

/// Rates a disk's suitability for a member by its sync latencies.
struct DiskVerdict {
    private let median: Duration
    private let percentile99: Duration
    private let slowest: Duration

    init(_ times: [Duration]) {
        let sorted = times.sorted()
        median = sorted[sorted.count / 2]
        percentile99 = sorted[min(sorted.count - 1, sorted.count * 99 / 100)]
        slowest = sorted[sorted.count - 1]
    }

    private func text(_ time: Duration) -> String { Kvctl.Ping.milliseconds(time) }

    var text: String {
        var sentences = [
            "A sync takes \(text(median)) here (median). 99 % take less than "
                + "\(text(percentile99)), the slowest took \(text(slowest))."
        ]
        let perSecond = Int(Duration.seconds(1) / max(median, .microseconds(1)))
        sentences.append(
            """
            Every write waits for a sync. A client that writes sequentially gets at most \
            \(perSecond) writes a second. Concurrent clients share syncs, for a higher total.
            """)
        if median < .microseconds(50) {
            sentences.append(
                "No disk is this fast. This is memory, or a disk that acknowledges syncs too "
                    + "early: a power failure may then lose acknowledged writes.")
        }
        if percentile99 > .milliseconds(50) {
            sentences.append(
                "That is too slow for the default heartbeat interval of 100 ms: it may cause "
                    + "unnecessary elections. Use a faster disk for --wal-dir, or raise "
                    + "--heartbeat-interval and --election-timeout on all members.")
        } else {
            sentences.append("That is fast enough for the default heartbeat interval of 100 ms.")
        }
        return sentences.joined(separator: "\n")
    }
}

import Synchronization

/// A load on the v3 API.
package struct V3Plan: LoadPlan {
    package enum Kind: String, CaseIterable, Sendable {
        case put
        /// A range of one key.
        case get
        /// A range of all keys, with `limit` 1.
        case range
        /// Puts, each timed until its event has arrived.
        case watch
        /// The calls of Kubernetes' API server, and its watch. See `V3Workload`.
        case kubernetes
        /// Only the transaction by which Kubernetes updates a key.
        case update
    }

    package var kind: Kind
    package var servers: V3Servers
    package var connectionCount = 16
    /// The calls in flight on each connection.
    package var depth = 16
    package var threadCount = 1
    package var keyCount = 10_000
    package var valueSizeBytes = 256
    package var valueKind = ValueKind.half
    package var isSerializable = false
    package var duration = Duration.seconds(10)
    package var warmup = Duration.zero
    package var ratePerSecond: Int?
    /// Watch number `n` is on key `n % keyCount`.
    package var watchCount = 10_000
    /// Each has a connection of its own.
    package var watchStreamCount = 100
    /// Watches of all keys with their previous values, spread over the URLs. Not for `.watch`.
    package var prefixWatchCount = 0
    package var seed: UInt64 = 1
    private(set) var isPreload = false
    /// Copies of a plan share them, so that a load knows those of its preload.
    let revisions = KnownRevisions()

    package init(_ kind: Kind, _ servers: V3Servers) {
        (self.kind, self.servers) = (kind, servers)
        // A closed loop would measure how the server catches up with its watchers.
        if kind == .watch { ratePerSecond = 1000 }
        if kind == .kubernetes { prefixWatchCount = 1 }
    }

    /// Whether the load expects its keys to exist.
    package var readsKeys: Bool { kind != .put && kind != .watch }

    var comparesRevisions: Bool { kind == .kubernetes || kind == .update }
    var hasWatches: Bool { kind == .watch || prefixWatchCount > 0 }

    package var limit: LoadLimit { isPreload ? .requests(keyCount) : .duration(duration) }

    package var preloading: V3Plan {
        var load = self
        (load.isPreload, load.warmup, load.ratePerSecond) = (true, .zero, nil)
        return load
    }

    package func work(_ share: WorkShare) throws(BenchError) -> Recorder {
        var worker = try V3Worker(self, share)
        return try worker.run()
    }

    package func validate() throws(BenchError) {
        let ranges = [
            ("--connections", connectionCount, 1...10_000), ("--depth", depth, 1...10_000),
            ("--keys", keyCount, 1...100_000_000), ("--rate", ratePerSecond ?? 1, 1...10_000_000),
            ("--value-size", valueSizeBytes, (hasWatches ? 8 : 0)...1 << 27),
            ("--threads", threadCount, 1...max(1, min(256, connectionCount))),
            ("--watches", watchCount, 1...10_000_000), ("--streams", watchStreamCount, 1...10_000),
        ]
        for (option, value, range) in ranges where !range.contains(value) {
            throw BenchError(
                .badOption(option), advice: "Give \(range.lowerBound) to \(range.upperBound).")
        }
    }
}

/// For transactions: each key's last known revision, 0 if it is missing, or -1.
final class KnownRevisions: Sendable {
    private let revisions = Mutex<[Int64]>([])

    subscript(key: Int) -> Int64 {
        get { revisions.withLock { key < $0.count ? $0[key] : -1 } }
        set {
            revisions.withLock {
                $0 += repeatElement(-1, count: max(0, key + 1 - $0.count))
                $0[key] = newValue
            }
        }
    }
}

/// The client URLs of a load, and what it needs to be let in.
package struct V3Servers: Sendable {
    package var urls: [String]
    /// PEM files for `https` URLs. Without an authority, the server is not verified.
    package var authority: String?
    package var certificate: String?
    package var key: String?
    /// `NAME:PASSWORD`
    package var user: String?

    package init(_ urls: [String]) { self.urls = urls }
}

import FoundationEssentials

/// A load on the v2 API, built from the command line and checked by `validate()`.
package struct BenchPlan: LoadPlan {
    package enum Kind: String, Sendable {
        case put, get, qget, watch, mixed

        /// The operation that load connections send. `mixed` alternates it with reads.
        package var operation: Operation {
            switch self {
            case .put, .watch, .mixed: .put
            case .get: .get
            case .qget: .quorumGet
            }
        }
    }

    package enum WatchMode: String, CaseIterable, Sendable {
        /// `stream=true`: one endless answer with one chunk per event.
        case stream
        /// One answer per event. The next request starts at the following index.
        case longPoll = "long-poll"
    }

    package var kind: Kind
    package var endpoints: [Endpoint]
    package var connectionCount = 1
    /// Requests in flight on each connection.
    package var pipelineDepth = 1
    package var threadCount = 1
    package var keyCount = 10_000
    /// The length of a key's last path element.
    package var keySizeBytes = 16
    package var valueSizeBytes = 128
    package var valueKind = ValueKind.half
    package var keyOrder = KeyOrder.random
    /// The first path elements of all keys.
    package var prefix = "bench"
    package var readRatio = 0.9
    package var limit = LoadLimit.duration(.seconds(10))
    package var warmup = Duration.zero
    package var ratePerSecond: Int?
    package var answerTimeout = LoadGenerator.answerTimeoutDefault
    package var seed: UInt64 = 1
    /// The length of the intervals whose latencies are also recorded apart, or nil for none. Needs
    /// a limit in time.
    package var timelineInterval: Duration?
    package var watcherCount = 0
    package var watchMode = WatchMode.stream
    package var ttlSeconds: Int?
    /// `NAME:PASSWORD`
    package var user: String?

    package init(_ kind: Kind, _ endpoints: [Endpoint]) {
        self.kind = kind
        self.endpoints = endpoints
    }

    /// Bytes of the time stamp in a value: the scheduled time of the write in hexadecimal.
    package static let stampSizeBytes = 16
    package static let valueSizeBytesMax = 8 << 20

    /// The header lines that every request has.
    func headers(host: String) -> String {
        let login = user.map { "Authorization: Basic \(Data($0.utf8).base64EncodedString())\r\n" }
        return "Host: \(host)\r\n" + (login ?? "")
    }

    package var preloading: BenchPlan {
        var load = self
        (load.kind, load.keyOrder, load.limit) = (.put, .sequential, .requests(keyCount))
        (load.warmup, load.ratePerSecond, load.watcherCount) = (.zero, nil, 0)
        (load.connectionCount, load.pipelineDepth) = (
            max(min(max(connectionCount, 16), 64), threadCount), 4
        )
        return load
    }

    package func work(_ share: WorkShare) throws(BenchError) -> Recorder {
        var worker = try HTTPWorker(self, share)
        return try worker.run(timelineInterval: timelineInterval)
    }

    package func validate() throws(BenchError) {
        func require(_ holds: Bool, _ option: String, _ advice: String) throws(BenchError) {
            if !holds { throw BenchError(.badOption(option), advice: advice) }
        }
        try require(!endpoints.isEmpty, "URL", "Give at least one client URL.")
        try require(
            (1...65_536).contains(connectionCount), "--connections", "Use 1 to 65536 connections.")
        try require((1...4096).contains(pipelineDepth), "--pipeline", "Use a depth of 1 to 4096.")
        try require((1...256).contains(threadCount), "--threads", "Use 1 to 256 threads.")
        try require(
            threadCount <= connectionCount, "--threads", "Use at most one thread a connection.")
        try require((1...1_000_000_000).contains(keyCount), "--keys", "Use 1 to 10^9 keys.")
        try require(
            (String(keyCount - 1).utf8.count...512).contains(keySizeBytes), "--key-size",
            "Use \(String(keyCount - 1).utf8.count) to 512 bytes: keys are zero-padded numbers.")
        try require(
            (0...Self.valueSizeBytesMax).contains(valueSizeBytes), "--value-size",
            "Use 0 to \(Self.valueSizeBytesMax) bytes.")
        try require(
            !prefix.isEmpty && prefix.utf8.allSatisfy(Self.isPlainPathByte), "--prefix",
            "Use letters, digits, '-', '_', '.' and '/'.")
        try require((0...1).contains(readRatio), "--read-ratio", "Use a number from 0 to 1.")
        try require(
            ratePerSecond.map { (1...10_000_000).contains($0) } ?? true, "--rate",
            "Use 1 to 10^7 requests a second.")
        switch limit {
        case .duration(let duration):
            try require(duration > .zero, "--duration", "Use more than 0 seconds.")
        case .requests(let count):
            try require(count > 0, "--requests", "Use at least 1 request.")
        }
        try require(answerTimeout > .zero, "--timeout", "Use more than 0 seconds.")
        if kind == .watch {
            try require((1...65_536).contains(watcherCount), "--watchers", "Use 1 to 65536.")
            try require(
                valueSizeBytes >= Self.stampSizeBytes, "--value-size",
                "Use at least \(Self.stampSizeBytes) bytes: a watched value holds its send time.")
        }
    }

    private static func isPlainPathByte(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"),
            UInt8(ascii: "."), UInt8(ascii: "/"):
            true
        default: false
        }
    }
}

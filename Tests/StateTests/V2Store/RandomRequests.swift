import V2Store
import Platform

/// Draws random requests. There are few names, so that requests concern the same keys. Some names
/// are long and similar, some are hidden.
struct RandomRequests {
    private var random: SplitMix64
    /// Advances with each request. Expirations are close to it.
    private(set) var now: Int64 = StoreText.start
    private let names: [String]
    private let depthMax: Int

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        // Some seeds have a few large directories, others many small ones.
        let count = random.pick([3, 8, 200])
        depthMax = random.pick([2, 3, 5])
        let stem = random.pick(["", "k", "a-long-common-beginning-of-names-"])
        let hidden = random.chance(percent: 50) ? ["_h", "_"] : []
        names = (0..<count).map { "\(stem)\($0)" } + hidden
    }

    mutating func path() -> String {
        if random.chance(percent: 1) { return random.pick(["/", "/0", "/1", "/2"]) }
        var path = random.chance(percent: 95) ? "/1" : "/0"
        for _ in 0...random.below(depthMax) { path += "/" + random.pick(names) }
        return path
    }

    mutating func below(_ bound: Int) -> Int { random.below(bound) }
    mutating func chance(percent: Int) -> Bool { random.chance(percent: percent) }

    mutating func next(index: UInt64) -> ReferenceStore.Request {
        now += Int64(random.below(1_000)) * 1_000_000
        let method: Command.Method
        switch random.below(100) {
        case ..<60: method = .put
        case ..<68: method = .post
        case ..<90: method = .delete
        case ..<97: method = .quorumGet
        default: method = .sync
        }
        var request = ReferenceStore.Request(method: method, path: path())
        request.time = now
        if method == .post, random.chance(percent: 70) { request.path = "/1/" + random.pick(names) }
        request.isDirectory = random.chance(percent: 15)
        request.isRecursive = random.chance(percent: 30)
        request.isRefresh = random.chance(percent: 10)
        request.value =
            request.isRefresh ? "" : random.pick(["", "x", "yy", "value-of-some-length"])
        if random.chance(percent: 20) { request.previousExists = random.chance(percent: 60) }
        if random.chance(percent: 12) { request.previousValue = random.pick(["x", "yy", "other"]) }
        if random.chance(percent: 8) {
            request.previousIndex = UInt64(max(0, Int(index) - random.below(4)))
        }
        if random.chance(percent: 25) { request.expiration = expiration() }
        return request
    }

    private mutating func expiration() -> Int64 {
        switch random.below(20) {
        case 0: return Int64(random.below(900)) * 1_000_000_000_000_000
        case 1: return -5
        default: return now + Int64(random.below(20)) * 1_000_000_000
        }
    }
}

extension ReferenceStore.Request {
    /// Calls `body` with the store's form of the request.
    func withCommand<R>(_ body: (Command) throws -> R) rethrows -> R {
        try Array(path.utf8).withUnsafeBytes { path in
            try Array(value.utf8).withUnsafeBytes { value in
                try Array(previousValue.utf8).withUnsafeBytes { previousValue in
                    var command = Command(method, path: path)
                    command.value = value
                    command.previousValue = previousValue
                    command.isDirectory = isDirectory
                    command.previousIndex = previousIndex
                    command.previousExists = previousExists
                    command.expiration = expiration
                    command.isRefresh = isRefresh
                    command.isRecursive = isRecursive
                    command.time = time
                    return try body(command)
                }
            }
        }
    }
}

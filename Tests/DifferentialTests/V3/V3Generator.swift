import Platform
import V3Model

/// Draws v3 requests on a few keys, so that they meet often. Some are invalid.
struct V3Generator {
    /// etcd's sort keeps ties in order only up to twelve elements.
    static let keys: [[UInt8]] =
        ["a", "a/", "a/b", "a/c", "a0", "ab", "b", "b/\u{e9}", "c"].map { Array($0.utf8) }
        + [[0], [0x61, 0], [0xff, 0xff]]
    static let leases: [Int64] = [7, 255, -3]

    private var random: SplitMix64
    /// The store's revision, which the caller keeps up to date.
    var revision: Int64 = 1
    /// Requests name no older revision, so a seed gives the same answers after any other.
    var firstRevision: Int64 = 1

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    mutating func below(_ bound: Int) -> Int { random.below(bound) }

    private mutating func chance(_ percent: Int) -> Bool { random.chance(percent: percent) }

    private mutating func key() -> [UInt8] { random.below(150) == 0 ? [] : random.pick(Self.keys) }

    private mutating func end(of key: [UInt8], mayBeOpen: Bool = true) -> [UInt8] {
        let end: [UInt8] =
            switch random.below(10) {
            case 0...3: []
            case 4, 5: KeyRange(prefix: key).end
            case 6, 7: [0]
            default: random.pick(Self.keys)
            }
        return end == [0] && !mayBeOpen ? [] : end
    }

    private mutating func value() -> [UInt8] { random.pick([[], [1], [1, 0], [2], [0xff, 3]]) }

    mutating func lease() -> Int64 { random.pick(Self.leases) }

    /// Mostly a recent revision, and now and then a future one.
    mutating func someRevision() -> Int64 {
        max(firstRevision, revision + 1 - Int64(random.below(chance(70) ? 6 : 40)))
    }

    private mutating func rarelyRevision(_ percent: Int) -> Int64 {
        chance(percent) ? someRevision() : 0
    }

    mutating func range() -> RangeRequest {
        var request = RangeRequest(key: key())
        request.rangeEnd = end(of: request.key)
        request.limit = chance(40) ? Int64(random.below(6) - 1) : 0
        request.revision = chance(3) ? -1 : rarelyRevision(30)
        if chance(40) {
            request.sortOrder = random.pick([.none, .ascend, .descend])
            request.sortTarget = random.pick([.key, .version, .create, .mod, .value])
        }
        (request.serializable, request.keysOnly) = (chance(50), chance(15))
        request.countOnly = chance(10)
        (request.minModRevision, request.maxModRevision) = (rarelyRevision(7), rarelyRevision(7))
        request.minCreateRevision = rarelyRevision(7)
        request.maxCreateRevision = rarelyRevision(7)
        return request
    }

    mutating func put() -> PutRequest {
        var request = PutRequest(key: key(), prevKv: chance(40))
        (request.ignoreValue, request.ignoreLease) = (chance(6), chance(6))
        if chance(request.ignoreValue ? 10 : 100) { request.value = value() }
        if chance(request.ignoreLease ? 10 : 20) { request.lease = lease() }
        return request
    }

    mutating func deletion(mayBeOpen: Bool = true) -> DeleteRangeRequest {
        let key = key()
        return DeleteRangeRequest(
            key: key, rangeEnd: chance(50) ? [] : end(of: key, mayBeOpen: mayBeOpen),
            prevKv: chance(50))
    }

    private mutating func comparison() -> Compare {
        var compare = Compare(key: key())
        compare.result = random.pick([.equal, .greater, .less, .notEqual])
        compare.rangeEnd = chance(25) ? end(of: compare.key) : []
        let choices: [(Compare.Target, Compare.Operand)] = [
            (.version, .version(Int64(random.below(3)))),
            (.create, .createRevision(rarelyRevision(60))),
            (.mod, .modRevision(rarelyRevision(80))), (.value, .value(value())),
            (.lease, .lease(chance(50) ? 0 : lease())),
        ]
        (compare.target, compare.operand) = random.pick(choices)
        if chance(5) { compare.operand = random.pick(choices.map(\.1) + [.empty]) }
        return compare
    }

    mutating func txn(depth: Int = 0) -> TxnRequest {
        let isReadOnly = chance(15)
        return TxnRequest(
            compare: (0..<random.below(3)).map { _ in comparison() },
            success: branch(depth: depth, isReadOnly: isReadOnly),
            failure: branch(depth: depth, isReadOnly: isReadOnly))
    }

    /// A deletion without an upper bound comes last, because a put after it can kill etcd.
    private mutating func branch(depth: Int, isReadOnly: Bool) -> [RequestOp] {
        let count = random.below(4)
        return (0..<count).map { number in
            switch isReadOnly ? 0 : random.below(100) {
            case 0..<30: .range(range())
            case 30..<70: .put(put())
            case 70..<85: .deleteRange(deletion(mayBeOpen: depth == 0 && number == count - 1))
            case 85..<99 where depth < 2: .txn(txn(depth: depth + 1))
            case 99: .empty
            default: .range(range())
            }
        }
    }

    mutating func watch() -> WatchCreateRequest {
        var request = WatchCreateRequest(key: key(), prevKv: chance(50), fragment: chance(20))
        request.rangeEnd = end(of: request.key)
        request.startRevision = chance(10) ? revision + 3 : rarelyRevision(60)
        request.filters = [.noPut, .noDelete].filter { _ in chance(15) }
        request.watchID = chance(25) ? Int64(random.below(6)) : 0
        return request
    }
}

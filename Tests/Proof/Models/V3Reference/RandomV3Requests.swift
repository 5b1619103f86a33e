package import Platform
package import V3Model

/// Draws v3 requests with all options. Many of them are refused, as their revision or lease does
/// not exist.
package struct RandomV3Requests {
    package var random: SplitMix64
    /// The store's revisions as far as the caller knows them.
    package var revision: Int64 = 1
    package var compactRevision: Int64 = -1
    /// Puts and compares name these leases.
    package var leaseIDs: [Int64] = [1, 2, -1, 0x1ff]
    private let keysCount: Int

    /// Keys share long prefixes, are prefixes of each other, and have zeros at their ends.
    private static let prefixes: [[UInt8]] =
        ["", "a", "/registry/pods/", "/registry/pods/kube-system/"].map { Array($0.utf8) }
        + [[0], [0xff, 0xff], [UInt8](repeating: 0x2f, count: 130)]
    private static let letters: [UInt8] = [0, 1, 0x61, 0xff]

    package init(random: SplitMix64, keysCount: Int) {
        (self.random, self.keysCount) = (random, keysCount)
    }

    package mutating func number(below end: Int) -> Int { random.below(end) }
    package mutating func oneIn(_ count: Int) -> Bool { number(below: count) == 0 }
    package mutating func pick<T>(_ values: [T]) -> T { values[number(below: values.count)] }

    package mutating func key() -> [UInt8] {
        let drawn = number(below: keysCount)
        var (key, rest) = (Self.prefixes[drawn % Self.prefixes.count], drawn / Self.prefixes.count)
        while rest > 0 {
            key.append(Self.letters[(rest - 1) % 4])
            rest = (rest - 1) / 4
        }
        return key.isEmpty ? [0x62] : key
    }

    package mutating func keyRange() -> KeyRange {
        switch number(below: 8) {
        case 0: .all
        case 1: KeyRange(key: key(), end: [0])
        case 2, 3: KeyRange(key: key(), end: key())
        case 4, 5: KeyRange(prefix: key())
        default: KeyRange(key: key())
        }
    }

    /// Most revisions can be read, and some are just outside.
    package mutating func someRevision() -> Int64 {
        let first = max(compactRevision, 0) - 1
        return first + Int64(number(below: Int(max(revision - first, 0)) + 2))
    }

    package mutating func range() -> RangeRequest {
        let range = keyRange()
        var request = RangeRequest(key: range.key, rangeEnd: range.end)
        if oneIn(2) { request.revision = someRevision() }
        if oneIn(2) { request.limit = pick([-1, 1, 1, 2, 3, 20, .max]) }
        if oneIn(3) { request.sortOrder = pick([.ascend, .descend]) }
        if oneIn(3) { request.sortTarget = pick([.version, .create, .mod, .value]) }
        (request.keysOnly, request.countOnly) = (oneIn(5), oneIn(8))
        if oneIn(10) { request.minModRevision = someRevision() }
        if oneIn(10) { request.maxModRevision = someRevision() }
        if oneIn(10) { request.minCreateRevision = someRevision() }
        if oneIn(10) { request.maxCreateRevision = someRevision() }
        return request
    }

    package mutating func put() -> PutRequest {
        var request = PutRequest(key: key(), prevKv: oneIn(2))
        (request.ignoreValue, request.ignoreLease) = (oneIn(15), oneIn(15))
        if !request.ignoreValue { request.value = value() }
        if !request.ignoreLease, oneIn(4) { request.lease = leaseID() }
        return request
    }

    package mutating func deletion() -> DeleteRangeRequest {
        let range = oneIn(max(2, keysCount / 30)) ? keyRange() : KeyRange(key: key())
        return DeleteRangeRequest(key: range.key, rangeEnd: range.end, prevKv: oneIn(2))
    }

    package mutating func txn(isReadOnly: Bool = false, depth: Int = 2) -> TxnRequest {
        var request = TxnRequest()
        for _ in 0..<number(below: 3) { request.compare.append(compare()) }
        for _ in 0..<number(below: 4) { request.success.append(operation(isReadOnly, depth)) }
        for _ in 0..<number(below: 3) { request.failure.append(operation(isReadOnly, depth)) }
        return request
    }

    /// Draws a put, a deletion or a transaction.
    package mutating func write() -> V3Command {
        switch number(below: 10) {
        case 0..<6: .put(put())
        case 6: .deleteRange(deletion())
        default: .txn(txn())
        }
    }

    package mutating func leaseID() -> Int64 { leaseIDs.isEmpty ? 0 : pick(leaseIDs) }

    private mutating func value() -> [UInt8] {
        [UInt8](repeating: pick(Self.letters), count: pick([0, 1, 1, 9, 200]))
    }

    private mutating func operation(_ isReadOnly: Bool, _ depth: Int) -> RequestOp {
        if depth > 0, oneIn(5) { return .txn(txn(isReadOnly: isReadOnly, depth: depth - 1)) }
        if isReadOnly || oneIn(4) { return .range(range()) }
        return oneIn(3) ? .deleteRange(deletion()) : .put(put())
    }

    private mutating func compare() -> Compare {
        let range = oneIn(4) ? keyRange() : KeyRange(key: key())
        let choices: [(Compare.Target, Compare.Operand)] = [
            (.version, .version(pick([-1, 0, 1, 2]))), (.create, .createRevision(someRevision())),
            (.mod, .modRevision(someRevision())), (.value, .value(value())),
            (.lease, .lease(leaseID())),
        ]
        let (target, operand) = pick(choices)
        return Compare(
            result: pick([.equal, .greater, .less, .notEqual]), target: target, key: range.key,
            operand: oneIn(6) ? pick(choices).1 : operand, rangeEnd: range.end)
    }
}

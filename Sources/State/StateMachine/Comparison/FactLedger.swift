/// This member's `EtcdFacts` after each recent entry of a shared log.
struct FactLedger {
    /// Several seconds of the fastest etcd.
    private static let entriesMax = 1 << 18
    private static let changesMax = 4096

    private var firstIndex: UInt64 = 0
    private var revisions: [Int64] = []
    /// The entries after which a fact other than the revision has changed. Their revision is 0.
    private var changes: [(index: UInt64, facts: EtcdFacts)] = []

    private var indices: Range<UInt64> { firstIndex..<firstIndex + UInt64(revisions.count) }

    /// Records the next entry, or the last one again. Any other index begins a new ledger.
    mutating func record(_ index: UInt64, revision: Int64, facts: () -> EtcdFacts) {
        // A write changes no other fact.
        let isWrite = index == indices.upperBound && revisions.last ?? revision != revision
        if index == indices.last { revisions.removeLast() }
        if index != indices.upperBound { self = FactLedger(firstIndex: index) }
        revisions.append(revision)
        if !isWrite {
            var facts = facts()
            facts.revision = 0
            if facts != changes.last?.facts { changes.append((index, facts)) }
        }
        if revisions.count > Self.entriesMax { forget(before: index - UInt64(Self.entriesMax / 2)) }
        if changes.count > Self.changesMax { forget(before: changes[Self.changesMax / 2].index) }
    }

    init(firstIndex: UInt64 = 0) { self.firstIndex = firstIndex }

    var membersDigest: MembersDigest? {
        guard let last = indices.last, let members = changes.last?.facts.members,
            let first = changes.reversed().prefix(while: { $0.facts.members == members }).last
        else { return nil }
        return MembersDigest(indices: first.index...last, members: members.joined(separator: " "))
    }

    private mutating func forget(before index: UInt64) {
        revisions.removeFirst(Int(index - exchange(&firstIndex, with: index)))
        changes.removeFirst(place(of: index))
    }

    private func place(of index: UInt64) -> Int { changes.lastIndex { $0.index <= index } ?? 0 }

    private subscript(index: UInt64) -> EtcdFacts {
        var facts = changes[place(of: index)].facts
        facts.revision = revisions[Int(index - firstIndex)]
        return facts
    }

    /// - Parameter earlier: the last sample of the same etcd.
    func judge(_ sample: EtcdSample, after earlier: EtcdSample?) -> SampleFinding {
        guard indices.contains(sample.appliedIndex) else { return .unknown }
        var own = self[sample.appliedIndex]
        guard own != sample.facts else { return .equal }
        if let proof = earlier.flatMap({ difference(from: $0, to: sample) }) { return proof }
        let offset = sample.facts.revision &- exchange(&own.revision, with: sample.facts.revision)
        return own == sample.facts ? .offset(offset) : .doubtful
    }

    /// One sample cannot be dated exactly. But the first of two is not after the second's commit
    /// index, and the second is not before the first's applied index.
    private func difference(from first: EtcdSample, to second: EtcdSample) -> SampleFinding? {
        let (start, end) = (first.appliedIndex, second.commitIndex)
        guard start <= second.appliedIndex, indices.contains(start), indices.contains(end) else {
            return nil
        }
        func text(_ name: String, _ fact: (EtcdFacts) -> some Equatable) -> String {
            "\(name) \(fact(self[second.appliedIndex])), and etcd has \(fact(second.facts))"
        }
        func isOutside(_ count: (EtcdFacts) -> some Comparable) -> Bool {
            count(first.facts) > count(self[end]) || count(second.facts) < count(self[start])
        }
        func isForeign(_ list: (EtcdFacts) -> [String]) -> Bool {
            let own = changes[place(of: start)...place(of: end)].map { list($0.facts) }
            return list(first.facts) == list(second.facts) && !own.contains(list(first.facts))
        }
        if isOutside(\.revision) { return .otherRevision(text("revision", \.revision)) }
        if isOutside(\.authRevision) {
            return .otherSettings(text("auth revision", \.authRevision))
        }
        if isForeign(\.alarms) { return .otherSettings(text("the alarms", \.alarms)) }
        return isForeign(\.members) ? .otherSettings(text("the members", \.members)) : nil
    }
}

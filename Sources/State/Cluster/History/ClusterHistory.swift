package import RaftModel

/// One line of a cluster's states, like a timeline of PostgreSQL. Ids follow from the flags, so a
/// restored cluster can repeat the ids, indices and revisions of its source. Its history differs.
///
///     new ──────────┬────────────▶
///                   └─ restored ───────┬──▶
///                                      └─ forced ──▶
///
/// Members that begin a history cannot agree on a random name before they meet. So a history begins
/// without one, and its leader names it through the log.
package struct ClusterHistory: Equatable, Sendable {
    package struct Name: Hashable, Comparable, Sendable, CustomStringConvertible {
        package let rawValue: UInt64

        /// Returns nil for 0, which the formats use for no name.
        package init?(_ rawValue: UInt64) {
            guard rawValue != 0 else { return nil }
            self.rawValue = rawValue
        }

        package init?(hex: some StringProtocol) { self.init(UInt64(hexDigits: hex) ?? 0) }

        package static func < (a: Name, b: Name) -> Bool { a.rawValue < b.rawValue }

        /// 16 hex digits.
        package var description: String {
            let digits = String(rawValue, radix: 16)
            return String(repeating: "0", count: 16 - digits.count) + digits
        }
    }

    package enum Origin: UInt64, Sendable {
        /// An etcd or an earlier kvd began it, and left no record.
        case inherited
        case new
        case restored
        case recovered
        /// By `--force-new-cluster`.
        case forced
    }

    /// Where a history has left its parent. All is 0 or nil for one that is new or inherited.
    package struct Fork: Equatable, Sendable {
        /// nil if the source had no name, as a snapshot in etcd's format.
        package var parent: Name?
        /// The last entry that both have, and the v3 revision after it, before any raise. A forced
        /// cluster's revision omits the entries that were not known to be committed.
        package var index: UInt64
        package var revision: UInt64

        package init(parent: Name? = nil, index: UInt64 = 0, revision: UInt64 = 0) {
            (self.parent, self.index, self.revision) = (parent, index, revision)
        }
    }

    /// nil until a leader has named it, and while the log is shared with an etcd.
    package var name: Name?
    package var origin: Origin
    package var fork = Fork()
    /// The number of known ancestors.
    package var generation: UInt64 = 0
    /// The content hash of a restore's result. Members restored from one point have the same.
    package var startHash: UInt64 = 0
    /// The hash of that result's v3 state alone; 0 after a restore by etcd's tool.
    package var startV3Hash: UInt64 = 0
    /// The members that a restore has named.
    package var founders: [MemberID] = []
    /// Whether etcd's tool, or that of an earlier kvd, made the restore.
    package var isByOtherTool = false
    /// The ancestor whose other members a forced cluster has removed. A flag that is forgotten
    /// forces again at each start, so this need not be the parent.
    package var dissolved: Name?
    /// The parent's members that gave no answer to a recovery. Each of its quorums includes one.
    package var lost: [MemberID] = []

    package static let inherited = ClusterHistory(origin: .inherited)

    package init(origin: Origin) { self.origin = origin }

    /// Returns the history that leaves this one after the entry `index`.
    package func child(_ origin: Origin, index: UInt64, revision: UInt64) -> ClusterHistory {
        var child = ClusterHistory(origin: origin)
        child.fork = Fork(parent: name, index: index, revision: revision)
        child.generation = generation &+ 1
        return child
    }

    /// A history records only its parent, and not even that if its source had no name.
    package func mayDescend(from other: ClusterHistory) -> Bool {
        guard origin != .new, origin != .inherited else { return false }
        return fork.parent == nil || fork.parent == other.name || generation > other.generation &+ 1
    }

    /// Whether members of the two can be about to get the same name. Equal keys are not enough:
    /// a log that begins later would win an election without the others' writes.
    package func beginsLike(_ other: ClusterHistory) -> Bool {
        origin == other.origin && startHash == other.startHash && fork.index == other.fork.index
            && (fork.parent ?? other.fork.parent) == (other.fork.parent ?? fork.parent)
    }

    /// Whether etcd's tool began this history and kvd's the other, from the same snapshot. The log
    /// of etcd's tool has one entry for each founder, so Raft replaces it with the other's state.
    package func yields(to other: ClusterHistory) -> Bool {
        name == nil && isByOtherTool && fork.index == 0 && other.origin == .restored
            && other.startV3Hash == startHash && other.fork.index > founders.count
    }

    /// Takes what the log, a snapshot or a peer says about this member's history. The first name
    /// stays. Only a forced cluster continues the log of its parent, which names both.
    package mutating func learn(_ other: ClusterHistory) {
        let isChild = other.origin == .forced && other.generation > generation
        let isAncestor = origin == .forced && other.generation < generation
        let addsName = name == nil && other.name != nil && !isAncestor
        if isChild || addsName || self == .inherited || yields(to: other) { self = other }
    }
}

// MARK: - Formats

extension ClusterHistory {
    private static let membersMax = 256

    /// The form in snapshots and, as `text`, in entries, notes and headers. Readers ignore further
    /// numbers.
    ///
    ///     name origin parent index revision generation startHash isByOtherTool n founder…
    ///     [dissolved [startV3Hash [m lost…]]]
    package var numbers: [UInt64] {
        let listed = founders.prefix(Self.membersMax).map(\.rawValue)
        let lost = lost.prefix(Self.membersMax).map(\.rawValue)
        var optional = [dissolved?.rawValue ?? 0, startV3Hash, UInt64(lost.count)]
        while optional.last == 0 { optional.removeLast() }
        return [
            name?.rawValue ?? 0, origin.rawValue, fork.parent?.rawValue ?? 0, fork.index,
            fork.revision, generation, startHash, isByOtherTool ? 1 : 0, UInt64(listed.count),
        ] + listed + optional + lost
    }

    package init?(numbers: [UInt64]) {
        guard numbers.count >= 9, let origin = Origin(rawValue: numbers[1]),
            numbers[8] <= min(numbers.count - 9, Self.membersMax)
        else { return nil }
        self.init(origin: origin)
        (name, generation, startHash) = (Name(numbers[0]), numbers[5], numbers[6])
        fork = Fork(parent: Name(numbers[2]), index: numbers[3], revision: numbers[4])
        isByOtherTool = numbers[7] != 0
        founders = numbers[9...].prefix(Int(numbers[8])).map { MemberID($0) }
        dissolved = numbers.dropFirst(9 + founders.count).first.flatMap { Name($0) }
        startV3Hash = numbers.dropFirst(10 + founders.count).first ?? 0
        let rest = numbers.dropFirst(11 + founders.count)
        let lostCount = min(Int(clamping: rest.first ?? 0), Self.membersMax)
        lost = rest.dropFirst().prefix(lostCount).map { MemberID($0) }
    }

    /// The `numbers` in hex, separated by dots.
    package var text: String { numbers.dottedHex }

    package init?(text: some StringProtocol) { self.init(numbers: .init(dottedHex: text) ?? []) }
}

extension ClusterHistory: CustomStringConvertible {
    /// For an operator: `history 1f… (restored from 9c… at index 12, revision 6)`.
    package var description: String {
        "\(name.map { "history \($0)" } ?? "an unnamed history") (\(beginning))"
    }

    package var beginning: String {
        switch origin {
        case .inherited: return "begun by etcd or an earlier kvd"
        case .new: return "a new cluster"
        case .restored, .recovered, .forced:
            let source = fork.parent.map { " from \($0)" } ?? ""
            var point = fork.index > 0 ? ["index \(fork.index)"] : []
            if fork.revision > 1 { point.append("revision \(fork.revision)") }
            return "\(origin)\(source)\(point.isEmpty ? "" : " at ")"
                + point.joined(separator: ", ")
        }
    }
}

extension [UInt64] {
    var dottedHex: String { map { String($0, radix: 16) }.joined(separator: ".") }

    init?(dottedHex text: some StringProtocol) {
        let parts = text.split(separator: ".")
        self = parts.compactMap { UInt64(hexDigits: $0) }
        guard count == parts.count else { return nil }
    }
}

import Cluster
import RaftModel
import StateMachine
import V2Store
import V3Model
import V3Store

/// A put of a value that no other put has.
struct Write: Equatable {
    static let keyCount = 8
    private static let marker = Array("write#".utf8)

    let number: Int

    init(number: Int) { self.number = number }

    /// Finds the write in a value or an entry, without kvd's decoders.
    init?(in bytes: [UInt8]) {
        let start = bytes.indices.first { bytes[$0...].starts(with: Self.marker) }
        guard let start else { return nil }
        let digits = bytes[(start + Self.marker.count)...].prefix { $0 != UInt8(ascii: ";") }
        guard let number = Int(String(decoding: digits, as: UTF8.self)) else { return nil }
        self.number = number
    }

    var place: Int { number % Self.keyCount }
    var isV3: Bool { place.isMultiple(of: 2) }
    var key: [UInt8] { Array("/1/k\(place)".utf8) }
    var value: [UInt8] { Self.marker + "\(number);".utf8 }
}

/// A plain model of both key spaces.
struct Keys: Equatable {
    /// The number of each key's last write, or 0.
    private(set) var numbers = [Int](repeating: 0, count: Write.keyCount)
    var revision: Int64 = 1

    init() {}

    init(of state: MemberState) {
        let v3 = state.v3.view.keys
        revision = v3.revision
        numbers = (0..<Write.keyCount).map(Write.init(number:)).map { probe in
            let value: [UInt8]? =
                probe.isV3
                ? v3.find(probe.key).map { Array($0.value) }
                : probe.key.withUnsafeBytes { try? state.v2Store.tree.node(at: $0) }?
                    .withValue { Array($0) }
            return value.flatMap(Write.init(in:))?.number ?? 0
        }
    }

    mutating func apply(_ write: Write?) {
        guard let write else { return }
        numbers[write.place] = write.number
        if write.isV3 { revision += 1 }
    }
}

/// The true course of one history. It does not rest on the names that kvd gives.
///
/// Each new volume has its own. Two become one when a member follows the other's leader. Copies of
/// volumes stay in their timeline until they apply another entry, and then begin a branch.
final class Timeline {
    /// Timelines can become one only if they begin alike.
    enum Beginning: Equatable {
        case empty
        case restored(index: UInt64, hash: UInt64)
        /// A recovered or forced member.
        case alone
    }

    /// The state after an entry.
    struct Point {
        var keys: Keys
        var write: Write?
        /// See `LogRecord.chain(at:)`.
        var chain: UInt64 = 0
        var committedAt: Int64 = 0
        /// The hash of the first member that was seen at this point.
        var hash: UInt64?
    }

    let beginning: Beginning
    let parent: Timeline?
    let firstIndex: UInt64
    private(set) var points: [Point]
    /// The members that have taken part.
    var members: Set<MemberID> = []
    /// As of `lastIndex`.
    var membership = Membership()
    var name: ClusterHistory.Name?
    private var branchedFrom: Timeline?

    init(_ beginning: Beginning, at index: UInt64, _ keys: Keys, parent: Timeline? = nil) {
        (self.beginning, self.parent, firstIndex) = (beginning, parent, index)
        points = [Point(keys: keys)]
    }

    var lastIndex: UInt64 { firstIndex + UInt64(points.count - 1) }
    var hasCommits: Bool { points.count > 1 }

    subscript(index: UInt64) -> Point? {
        (firstIndex...lastIndex).contains(index) ? points[Int(index - firstIndex)] : nil
    }

    func commit(nextOf log: LogRecord, now: Int64) {
        var keys = points[points.count - 1].keys
        let (write, chain) = (log.write(at: lastIndex + 1), log.chain(at: lastIndex + 1))
        keys.apply(write)
        points.append(Point(keys: keys, write: write, chain: chain, committedAt: now))
    }

    var trunk: Timeline { branchedFrom?.trunk ?? self }

    /// Whether the log has this timeline's entries, as far as both reach and up to `index`.
    func agrees(with log: LogRecord, through index: UInt64) -> Bool {
        let last = min(index, lastIndex)
        return last <= firstIndex || self[last]?.chain == log.chain(at: last)
    }

    /// Returns a timeline with the points that this one shares with the log.
    func branch(for log: LogRecord) -> Timeline {
        let branch = Timeline(beginning, at: firstIndex, points[0].keys, parent: self)
        let shared = (firstIndex...lastIndex).prefix { agrees(with: log, through: $0) }
        branch.points = Array(points.prefix(shared.count))
        (branch.members, branch.name, branch.branchedFrom) = (members, name, self)
        return branch
    }

    /// Returns whether a member's state is this history's.
    func confirm(_ state: MemberState) -> Bool {
        // A member that joins replays the entries from before a forced start.
        guard let point = self[state.appliedIndex] else { return state.appliedIndex < firstIndex }
        if let hash = point.hash { return hash == state.contentHash }
        points[Int(state.appliedIndex - firstIndex)].hash = state.contentHash
        return point.keys == Keys(of: state)
    }

    /// Whether `keys` has the writes up to `index`, or later ones in their place.
    func isKept(through index: UInt64, in keys: Keys) -> Bool {
        let earlier = points.prefix(Int(max(index, firstIndex) - firstIndex) + 1).map(
            \.keys.numbers)
        return keys.numbers.enumerated().allSatisfy { place, number in
            earlier.last?[place] == number
                || (number > 0 && !earlier.contains { $0[place] == number })
        }
    }

    /// Whether this timeline is the other, or branches from it after `index`.
    func continues(_ other: Timeline, at index: UInt64) -> Bool {
        self === other || (trunk === other.trunk && self[index]?.chain == other[index]?.chain)
    }

    func beginsLike(_ other: Timeline) -> Bool {
        beginning == other.beginning && beginning != .alone
    }

    /// Whether the two can no longer become one.
    func excludes(_ other: Timeline) -> Bool {
        trunk !== other.trunk
            && (!beginsLike(other) || (hasCommits && other.hasCommits)
                || !members.isDisjoint(with: other.members))
    }

    /// A member that has only heard a leader has the first state of that leader's history.
    func descends(from other: Timeline) -> Bool {
        sequence(first: self, next: \.parent).contains {
            $0 === other || ($0 !== self && !$0.hasCommits && !$0.excludes(other))
        }
    }
}

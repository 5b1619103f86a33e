package import StateMachine
import V3Store

/// A state of the cluster, by each measure that a restore can ask for.
package struct ArchivePoint: Equatable, Sendable {
    package var index: UInt64
    package var revision: UInt64
    var storeIndex: UInt64
    /// A wall time in Unix nanoseconds.
    package var time: Int64

    /// Takes the time of the last SYNC.
    package init(_ state: MemberState) {
        (index, storeIndex) = (state.appliedIndex, state.storeIndex)
        revision = UInt64(clamping: state.v3.view.keys.revision)
        time = max(0, state.clock.synced.map { $0 &+ state.clock.wallOffset } ?? 0)
    }

    fileprivate init(numbers: [UInt64]) {
        (index, revision, storeIndex) = (numbers[0], numbers[1], numbers[2])
        time = Int64(clamping: numbers[3])
    }

    /// Whether this state precedes the target. The log after it then has the target.
    func precedes(_ target: RestorePoint) -> Bool {
        switch target {
        case .end: true
        case .index(let wanted): index < wanted
        case .revision(let wanted): revision < wanted
        case .storeIndex(let wanted): storeIndex < wanted
        case .time(let wanted): time <= wanted
        }
    }

    func matches(_ target: RestorePoint) -> Bool {
        switch target {
        case .end, .time: false
        case .index(let wanted): index == wanted
        case .revision(let wanted): revision == wanted
        case .storeIndex(let wanted): storeIndex == wanted
        }
    }

    /// For an operator.
    func range(to end: ArchivePoint) -> String {
        let v3 = end.revision > 1 ? ", revision \(revision) to \(end.revision)" : ""
        return "\(RestorePoint.seconds(time)) to \(RestorePoint.seconds(end.time)), "
            + "index \(index) to \(end.index)\(v3)"
    }
}

/// The name of a file in an archive. It has all that a reader needs to choose the file, and names
/// sort in the order of the log.
///
///     INDEX-REVISION-STOREINDEX-TIME.ksnap         the state at that point
///     INDEX-REVISION-STOREINDEX-TIME-FIRST.klog    the entries from FIRST to that point
///
/// A log whose FIRST is INDEX + 1 has only a label.
package struct ArchiveFile: Equatable, Sendable, CustomStringConvertible {
    package enum Kind: String, CaseIterable, Sendable {
        case snapshot = "ksnap"
        case log = "klog"
    }

    package let end: ArchivePoint
    /// nil for a snapshot.
    let firstIndex: UInt64?

    package var kind: Kind { firstIndex == nil ? .snapshot : .log }
    var hasEntries: Bool { firstIndex ?? .max <= end.index }

    init(end: ArchivePoint, firstIndex: UInt64? = nil) {
        (self.end, self.firstIndex) = (end, firstIndex)
    }

    package init?(_ name: String) {
        let parts = name.split(separator: ".")
        guard parts.count == 2, let kind = Kind(rawValue: String(parts[1])) else { return nil }
        let numbers = parts[0].split(separator: "-").compactMap { UInt64($0, radix: 16) }
        guard numbers.count == (kind == .log ? 5 : 4), numbers[0] < .max else { return nil }
        self.init(end: ArchivePoint(numbers: numbers), firstIndex: kind == .log ? numbers[4] : nil)
        guard description == name, (1...end.index + 1).contains(firstIndex ?? 1) else { return nil }
    }

    package var description: String {
        let numbers = [end.index, end.revision, end.storeIndex, UInt64(end.time), firstIndex]
        return numbers.compactMap { $0?.paddedHex }
            .joined(separator: "-") + ".\(kind.rawValue)"
    }
}

extension UInt64 {
    var paddedHex: String {
        let digits = String(self, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

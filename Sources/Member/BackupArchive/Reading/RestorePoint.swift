package import StateMachine
import TextFormats
import V3Store

/// The point of a log at which a command takes the store.
package enum RestorePoint: Equatable, Sendable {
    /// After the last entry that is known to be committed.
    case end
    /// After this entry.
    case index(UInt64)
    /// Before the first SYNC of a later time. In Unix nanoseconds.
    case time(Int64)
    /// After the entry that gave the v3 store this revision.
    case revision(Int64)
    /// After the entry that gave the v2 store this index.
    case storeIndex(UInt64)

    /// False for a time, which only the next entry shows.
    package func isReached(by state: MemberState) -> Bool {
        switch self {
        case .end, .time: false
        case .index(let index): state.appliedIndex == index
        case .storeIndex(let index): state.storeIndex >= index
        case .revision(let revision):
            state.v3.view.keys.revision >= revision && state.appliedIndex >= state.v3.skipsThrough
        }
    }

    /// Returns `point` by the measure of this one.
    func moved(to point: ArchivePoint) -> RestorePoint {
        switch self {
        case .end, .index: .index(point.index)
        case .time: .time(point.time)
        case .revision: .revision(Int64(clamping: point.revision))
        case .storeIndex: .storeIndex(point.storeIndex)
        }
    }

    /// Returns a sentence that offers the points on both sides of one that is refused.
    package static func nearest(_ before: RestorePoint?, _ after: RestorePoint?) -> String {
        let both = [before.map { "\($0.text) before it" }, after.map { "\($0.text) after it" }]
        return "Nearest restore points: \(both.compactMap(\.self).joined(separator: ", "))."
    }

    private var text: String {
        switch self {
        case .end: "the end"
        case .index(let index): "index \(index)"
        case .time(let time): Self.text(time)
        case .revision(let revision): "revision \(revision)"
        case .storeIndex(let index): "v2's index \(index)"
        }
    }

    /// Returns a time in RFC 3339, without a fraction.
    package static func seconds(_ unixNanoseconds: Int64) -> String {
        CivilTime(unixSeconds: unixNanoseconds / 1_000_000_000).rfc3339
    }

    package static func text(_ unixNanoseconds: Int64) -> String {
        CivilTime(unixNanoseconds: unixNanoseconds).rfc3339
    }
}

import RaftModel
import StateMachine

extension MemberState {
    /// Applies the next entry. Returns why a server would stop there, or nil.
    func follow(_ entry: Entry) -> String? {
        switch apply(entry, monotonic: 0, wall: 0) {
        case .command(let outcome):
            if case .versionTooHigh(_, let fault)? = outcome.note {
                return "entry \(entry.index) needs a newer kvd: \(fault.dropLast())"
            }
        case .unknown(let text): return "entry \(entry.index) is no command of this kvd: \(text)"
        case .conflict(let conflict): return "at entry \(entry.index) \(conflict)"
        default: break
        }
        v3.tidyAll()
        return nil
    }
}

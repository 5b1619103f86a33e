import Logging
import MemberEngine
import Storage
import StorageIO

/// See `Resignation`.
extension MemberDriver {
    func recallResignation() {
        guard let last = Resignation.read(from: files.directory), last.member == ownID,
            last.term == engine.term
        else { return }
        engine.resigned(at: last.commitIndex)
    }

    /// Must be called after each turn.
    func noteResignation() {
        let ledTerm = exchange(&leadingTerm, with: engine.isLeader ? engine.term : nil)
        guard !engine.isLeader, ledTerm == engine.term else { return }
        let note = Resignation(member: ownID, term: engine.term, commitIndex: engine.commitIndex)
        writeNote { directory throws(StorageError) in
            try note.write(to: directory)
        } then: { [log] error in
            if let error {
                log.warning("the end of this leadership could not be recorded: \(error)")
            }
        }
    }
}

import Logging
import Raft
import RaftModel

/// A member with a full disk refuses writes and hands over leadership. It goes on reading,
/// watching, and storing other members' entries while its reserve lasts.
extension Engine {
    /// The log's writer reports a full disk, or that there is space again.
    package func diskBecame(full isFull: Bool) {
        guard isFull != isDiskFull else { return }
        isDiskFull = isFull
        if isFull {
            serverLog.error(
                """
                no space left on the disk: writes are refused until there is; reads and watches \
                go on
                """)
            handOverLeadership()
        } else {
            serverLog.notice("the disk has space again: writes are taken")
        }
    }

    /// Hands leadership to the member that has most of the log. Returns whether a transfer began.
    @discardableResult
    package func handOverLeadership() -> Bool {
        guard raft.isLeader, let successor = raft.successor else { return false }
        do throws(TransferError) {
            try raft.transferLeadership(to: successor)
            return true
        } catch {
            serverLog.warning("leadership stays here: \(error)")
            return false
        }
    }
}

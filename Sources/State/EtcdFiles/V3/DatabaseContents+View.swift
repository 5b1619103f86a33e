package import Cluster
package import StateMachine
import V3Model
package import V3Store

extension DatabaseContents {
    /// Returns the state with which a member continues etcd's log.
    ///
    /// - Parameter keys: those at the database's index, if they differ from its own.
    package func view(after index: UInt64, keys: RevisionView? = nil, release: EtcdRelease? = nil)
        -> V3View
    {
        view(after: index, keys: keys, sharing: SharedLog(release: release))
    }

    /// - Parameter log: the rules that the member has followed so far.
    package func view(after index: UInt64, keys: RevisionView? = nil, sharing log: SharedLog)
        -> V3View
    {
        var log = log
        log.downgradeTarget = downgradeTarget
        let kinds = log.release?.obeysLastAlarm == true ? Set(self.keys.alarms.map(\.alarm)) : []
        log.alarmEffect = kinds.isEmpty ? .raised : log.alarmEffect.nextGuess(under: kinds)
        return V3View(
            keys: keys ?? self.keys, users: users, skipsThrough: max(1, consistentIndex, index),
            sharedLog: log)
    }
}

package import MemberEngine
package import RaftModel

/// The services that a `MemberDriver` needs beside etcds 3. The rules of `MemberIO` hold.
package protocol EtcdPeerIO: AnyObject {
    /// Puts questions to a leader that is an etcd. Their answers go to `MemberDriver.receive`.
    func ask(_ batch: QuestionBatch, of leader: MemberID)

    /// Takes the answers to a batch whose asker is `.none`, because an etcd has sent it.
    func answered(_ number: UInt64, with answers: [Int64])

    /// Sends a snapshot's message and its database, and then calls `MemberDriver.snapshotFinished`.
    func send(_ database: OutgoingDatabase, with message: Message)
}

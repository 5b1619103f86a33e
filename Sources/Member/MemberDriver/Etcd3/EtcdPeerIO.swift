package import Cluster
package import MemberEngine
package import RaftModel
package import StateMachine

/// Why a call to an etcd has failed.
package struct EtcdAccessError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// The services that a `MemberDriver` needs beside etcds 3. The rules of `MemberIO` hold.
package protocol EtcdPeerIO: AnyObject {
    /// Blocks. Gets one piece at a time, on any thread.
    typealias DatabaseSink = @Sendable ([UInt8]) throws -> Void

    func sample(_ etcd: Member, then: @escaping (Result<EtcdSample, EtcdAccessError>) -> Void)

    /// Gets the hash of any member, this one included, or nil.
    func hash(of member: MemberID, at revision: Int64, then: @escaping (KeyHash?) -> Void)

    /// Gets the responses in the order of the probes.
    func ask(
        _ probes: [AuthProbe], of etcd: Member,
        then: @escaping (Result<[[UInt8]], EtcdAccessError>) -> Void)

    /// Gets the file of `etcdctl snapshot save`, and then the etcd's list of members.
    func fetchDatabase(
        of etcd: Member, into sink: @escaping DatabaseSink,
        then: @escaping (Result<[Member], EtcdAccessError>) -> Void)

    /// Puts questions to a leader that is an etcd. Their answers go to `MemberDriver.receive`.
    func ask(_ batch: QuestionBatch, of leader: MemberID)

    /// Takes the answers to a batch whose asker is `.none`, because an etcd has sent it.
    func answered(_ number: UInt64, with answers: [Int64])

    /// Sends a snapshot's message and its database, and then calls `MemberDriver.snapshotFinished`.
    func send(_ database: OutgoingDatabase, with message: Message)
}

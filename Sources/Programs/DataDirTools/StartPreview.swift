package import Cluster
import StateRecovery
import RaftModel
import StateMachine
package import Storage
package import StorageIO

/// The state that a start would load from a member's files. Changes nothing and takes no lock.
package struct StartPreview {
    private let source: StateSource
    /// The index that the member had applied, if the log ends before it.
    package let lostIndex: UInt64?

    /// Throws if the snapshots and the log do not add up to a state.
    ///
    /// - Parameter importsEtcdData: if false, the dir of an etcd 3 yields only its v2 state.
    package init(
        _ dataDirectory: String, walPath: String, importsEtcdData: Bool = true,
        storage: some FileStorage
    ) throws(DumpError) {
        let files = MemberFiles(memberPath: "\(dataDirectory)/member", walPath: walPath)
        // Before the log, which then contains what a running server has applied.
        let mark = try files.mark(storage)
        source = try StateSource.load(
            files, .init(isStrict: true, importsEtcdData: importsEtcdData), storage, Progress(nil))
        let lastIndex = source.tail.last?.index ?? source.state.appliedIndex
        lostIndex = mark?.lostIndex(of: source.metadata.memberID, logEndingAt: lastIndex)
    }

    package var identity: WALMetadata { source.metadata }

    /// As of the committed entries.
    package var membership: Membership { source.state.membership }

    /// The other members, as of the committed entries.
    package var peers: [Member] {
        source.state.membership.listed.filter { $0.id != source.metadata.memberID }
    }
}

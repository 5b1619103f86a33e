import Cluster
import RaftModel
import StateMachine
import StorageIO
import V3Store

/// A restored cluster that already writes into the archive, while one of its first members has
/// never started. A restore of that member must repeat the first one, whatever came since.
struct WaitingCluster<IO: FileStorage> {
    let own: ArchivedHistory<IO>
    let parent: ArchivedHistory<IO>
    /// The greatest revision of the other histories.
    private let seenBefore: Int64

    init?(for member: MemberID, of founders: [MemberID], in archive: Archive<IO>) {
        let tree = archive.histories
        guard let own = tree.all.last(where: { $0.history.founders == founders }),
            let parent = tree.parent(of: own), tree.children(of: own).isEmpty,
            !own.hasFolder(of: member),
            // A member gets its name when it first starts.
            (try? own.load(.end))?.state.membership.enrolled(member)?.name.isEmpty == true
        else { return nil }
        (self.own, self.parent) = (own, parent)
        seenBefore = tree.revisionMax { $0 !== own }
    }

    var fork: ClusterHistory.Fork { own.history.fork }

    func loadFork(_ progress: Progress) throws(DumpError) -> RestoredState {
        try DumpError.catching { () throws(BackupError) in
            try parent.load(.index(fork.index), progress)
        }
    }

    /// Returns the amounts by which the first restore may have raised the revision.
    func possibleRaises(bump: Int64) -> [Int64] {
        let revision = Int64(clamping: fork.revision)
        // A raise compacts, and the cluster's first snapshot shows where.
        let compacted = own.begin.flatMap { try? own.load(.index($0.index)) }?
            .state.v3.view.keys.compactRevision
        return [
            RevisionRaise.amount(bump, from: revision, above: seenBefore),
            max(revision, compacted ?? 0) - revision, 0,
        ]
    }

    func question(about name: String) -> DumpError {
        let choices = [
            RestoreChoice(
                "to join that cluster, with the state that its other members got",
                .arguments(["--history", "join"])),
            RestoreChoice(
                "to begin another cluster, for which all members are restored again",
                .arguments(["--history", "new"])),
        ]
        return DumpError(
            BackupError(
                "\(name) is a member of a restored cluster, and has never started there: "
                    + "\(own.summary). This restore would give it a different state. Choose:",
                .historyNotChosen, choices: choices))
    }
}

import Cluster
import RaftModel
import StateMachine
import StorageIO
import V3Store

/// The part of a `Restoration` that looks at the whole archive. The raised revision must be above
/// all that it has seen, and each member of the new cluster must still get the same state.
struct ArchiveRestore<IO: FileStorage> {
    let restoration: Restoration
    let archive: Archive<IO>
    let storage: IO
    let progress: Progress

    func start() throws(DumpError) -> Restoration.Start {
        let (members, own) = try restoration.newMembers()
        let waiting =
            restoration.history == .new
            ? nil : WaitingCluster(for: own.id, of: members.map(\.id), in: archive)
        guard let waiting else {
            guard restoration.history != .join else {
                throw DumpError(
                    "\(archive.path) has no restored cluster that waits for \(own.name). Check "
                        + "--initial-cluster and its token, or use `kvctl member add`.")
            }
            return try raise(try restoration.start(storage, progress))
        }
        guard restoration.history != .join else { return try join(waiting, from: fork(waiting)) }
        // The same command meant the parent's end before the others started.
        let meansFork =
            restoration.restorePoint == .end && restoration.source == archive.path
            && waiting.parent.end.index == waiting.fork.index
        let asked = try meansFork ? fork(waiting) : restoration.start(storage, progress)
        guard asked.image.history.fork == waiting.fork else {
            throw waiting.question(about: own.name)
        }
        if waiting.own.isBeingWritten { return try join(waiting, from: asked) }
        let raised = try raise(asked)
        guard !meansFork, raised.image.contentHash == waiting.own.history.startHash else {
            throw waiting.question(about: own.name)
        }
        return raised
    }

    private func fork(_ waiting: WaitingCluster<IO>) throws(DumpError) -> Restoration.Start {
        let restored = try waiting.loadFork(progress)
        return try restoration.start(from: restored.state, notes: restored.notes)
    }

    private func join(
        _ waiting: WaitingCluster<IO>, from start: Restoration.Start
    ) throws(DumpError) -> Restoration.Start {
        for amount in waiting.possibleRaises(bump: restoration.revisionBump) {
            var raised = try start.raised(by: amount)
            guard raised.image.contentHash == waiting.own.history.startHash else { continue }
            raised.notes.append("\(restoration.name) joins \(waiting.own.history)")
            return raised
        }
        throw DumpError(
            "\(waiting.own.history) began with a different state. Use the flags of its restore, or "
                + "replace \(restoration.name) with `kvctl member remove` and `member add`.")
    }

    private func raise(_ start: Restoration.Start) throws(DumpError) -> Restoration.Start {
        let (bump, revision) = (restoration.revisionBump, start.image.v3.keys.revision)
        let seen = archive.histories.revisionMax { _ in true }
        let amount = RevisionRaise.amount(bump, from: revision, above: seen)
        guard amount > bump else { return try start.raised(by: amount) }
        if bump < RevisionRaise.largeBump, start.image.history.founders.count > 1,
            archive.histories.revisionMax(where: \.isBeingWritten) == seen
        {
            throw DumpError(
                "\(archive.path) has reached revision \(seen) and is still growing, so the members "
                    + "could get different revisions. Give --bump-revision 1000000000.")
        }
        var raised = try start.raised(by: amount)
        raised.notes.append(
            "the revision increases by \(amount), because the archive has seen \(seen)")
        return raised
    }
}

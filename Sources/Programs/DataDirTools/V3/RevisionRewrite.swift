import StateMachine
import V3Model
import V3Store

/// Moves a v3 store to another revision, for a restore.
enum RevisionRewrite {
    /// The history does not have the time to live of a lease that has ended.
    private static let endedLeaseTTL: Int64 = 60

    /// Takes back the changes of v3 keys after `revision`. Returns a sentence for the operator.
    ///
    /// - Parameter path: names the source in errors.
    static func rewind(
        _ state: MemberState, to revision: Int64, of path: String
    ) throws(DumpError) -> String {
        let (keys, users) = (state.v3.view.keys, state.v3.view.users)
        let first = max(1, keys.compactRevision)
        guard (first...keys.revision).contains(revision) else {
            throw DumpError(
                "\(path) does not have revision \(revision): its history has \(first) to "
                    + "\(keys.revision). Give one of those, an older backup, or the --archive.")
        }
        var builder = RevisionBuilder(compactRevision: keys.compactRevision)
        // Without its lease a key would never expire.
        var (cursor, ended) = (keys.keys(in: .all, at: revision), Set<Int64>())
        while let lease = cursor.next()?.lease {
            guard lease != 0, keys.lease(lease) == nil, ended.insert(lease).inserted else {
                continue
            }
            builder.add(Lease(id: lease, ttl: endedLeaseTTL))
        }
        state.v3.restore(V3View(keys: try finish(&builder, keys, at: revision), users: users))
        return "the v3 keys of revision \(revision) are taken from their history. Leases, users "
            + "and v2 keys are those of revision \(keys.revision)"
    }

    /// Raises the revision, and compacts there.
    static func bump(_ view: V3View, by amount: Int64) throws(DumpError) -> V3View {
        // Later writes need revisions, too: a snapshot beyond the limit could not be loaded.
        let room = max(0, RevisionBuilder.revisionMax - (1 << 48) - view.keys.revision)
        guard amount <= room else { throw .usage("--bump-revision can be at most \(room).") }
        let revision = view.keys.revision + amount
        var builder = RevisionBuilder(compactRevision: revision)
        return V3View(keys: try finish(&builder, view.keys, at: revision), users: view.users)
    }

    private static func finish(
        _ builder: inout RevisionBuilder, _ keys: RevisionView, at revision: Int64
    ) throws(DumpError) -> RevisionView {
        for lease in keys.leases { builder.add(lease) }
        for alarm in keys.alarms { builder.add(alarm) }
        do throws(RevisionBuilderError) {
            for record in keys.records() where record.main <= revision { try builder.add(record) }
            return try builder.finish(revision: revision)
        } catch {
            throw DumpError("the v3 store cannot be moved to revision \(revision): \(error).")
        }
    }
}

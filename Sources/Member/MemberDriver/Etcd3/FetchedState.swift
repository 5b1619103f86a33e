import Cluster
import EtcdFiles
import Platform
import RaftModel
import StateMachine

/// Joins an etcd's database and members with this member's v2 store, at its applied index.
struct FetchedState: Sendable {
    let base: StateImage
    /// As the etcd has listed them after it has sent the database.
    let members: [Member]
    /// The committed ones that are in memory.
    let entries: [Entry]

    /// A database that is ahead makes the state skip v3 entries, as after an import. One that is
    /// behind gets those that it lacks.
    func image(
        with database: DatabaseContents, _ options: StateOptions, within memory: MemoryCeiling
    ) throws -> StateImage {
        let index = database.consistentIndex
        guard database.hasChecksum, index > 0 else {
            throw EtcdAccessError("its database is incomplete")
        }
        let missed = entries.filter { $0.index > index && $0.index <= base.index }
        guard index + UInt64(missed.count) >= base.index else {
            throw EtcdAccessError("its database ends at index \(index), far before this member's")
        }
        let state = MemberState(options: options)
        try state.restore(base, monotonic: 0, within: memory)
        try state.importEtcdData(
            database.view(after: base.index, sharing: base.v3.sharedLog),
            missed: missed.filter { $0.kind == .normal && LogCommand($0.data) == .v3 },
            within: memory)
        // The list has no index. If it is left out here, the next comparison finds a difference.
        if !entries.contains(where: { $0.kind == .confChange && $0.index > min(index, base.index) })
        {
            state.replaceMembers(by: members, learners: database.learners)
        }
        return state.image()
    }
}

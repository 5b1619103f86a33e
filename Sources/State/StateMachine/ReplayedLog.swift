import Cluster
package import Platform
package import RaftModel

/// The committed entries that a start has applied to the snapshot's state before the engine runs.
/// The tools apply entries through it, too.
package struct ReplayedLog: Sendable {
    /// An applied entry after which the member must not serve.
    package enum Stop: Equatable, Sendable {
        case removed
        case versionTooHigh(String)
    }

    /// The index of the snapshot, and its `MemberState.keyBytes`.
    package let snapshotIndex: UInt64
    package let snapshotKeyBytes: Int
    /// The last applied entry and the voters after it. Raft's log begins there.
    package private(set) var end: SnapshotMetadata
    /// The size of the applied entries' data.
    package private(set) var dataBytes = 0
    /// Whether the replay has ended before an entry that exceeds the memory limit.
    package private(set) var lacksMemory = false
    private let member: MemberID?
    private let memory: MemoryCeiling
    /// nil while entries can be applied.
    private var ending: (stop: Stop?, problem: String?)?

    /// - Parameters:
    ///   - state: the state of `snapshot`.
    ///   - member: the replay ends with its removal. With nil it goes on.
    ///   - memory: is asked for the `Surplus` of entries. The caller reports their sizes to it.
    package init(
        after snapshot: SnapshotMetadata, _ state: MemberState, member: MemberID?,
        within memory: MemoryCeiling = .unlimited
    ) {
        (snapshotIndex, snapshotKeyBytes) = (snapshot.index, state.keyBytes)
        (end, self.member, self.memory) = (snapshot, member, memory)
    }

    package var stop: Stop? { ending?.stop }
    /// Names the entry at which a server would stop, unless that entry removes the member.
    package var problem: String? { ending?.problem }
    package var entryCount: UInt64 { end.index - snapshotIndex }

    /// Applies the next entry. Returns false if it is left to the engine, as all later ones are.
    package mutating func apply(
        _ entry: Entry, to state: MemberState, monotonic: Int64, wall: Int64
    ) -> Bool {
        guard ending == nil else { return false }
        switch applyIfItFits(entry, to: state, monotonic: monotonic, wall: wall) {
        case .nothing, .confChange(_, .failure): break
        case .command(let outcome):
            if let note = outcome.note { clusterChanged(note, at: entry.index) }
        case .confChange(let change, .success(let effect)):
            if let change { changeVoters(change) }
            if case .removed(let id) = effect, id == member { ending = (.removed, nil) }
        case .unknown(let text):
            return refuse("entry \(entry.index) is not a supported command: \(text)")
        case .conflict(let conflict): return refuse("at entry \(entry.index) \(conflict)")
        case .unfinished: return refuse(nil)
        case .lacksMemory:
            lacksMemory = true
            return refuse("at entry \(entry.index) \(MemoryShortage())")
        }
        (end.index, end.term) = (entry.index, entry.term)
        dataBytes += entry.data.count
        state.v3.tidyAll()
        return true
    }

    private func applyIfItFits(
        _ entry: Entry, to state: MemberState, monotonic: Int64, wall: Int64
    ) -> Applied {
        if memory.isLimited { state.allowance = Allowance() }
        let applied = state.apply(entry, monotonic: monotonic, wall: wall)
        state.allowance = nil
        guard case .lacksMemory(let surplus) = applied,
            memory.admits(surplus.leastBytes)
        else { return applied }
        return state.apply(entry, monotonic: monotonic, wall: wall)
    }

    /// The entry is not applied, so the engine meets it again.
    private mutating func refuse(_ problem: String?) -> Bool {
        ending = (nil, problem)
        return false
    }

    private mutating func clusterChanged(_ note: Applied.ClusterNote, at index: UInt64) {
        switch note {
        case .learner(let id, .success(.removed)) where id == member: ending = (.removed, nil)
        case .versionTooHigh(let text, let fault):
            let problem = "entry \(index) needs a newer kvd: \(fault.dropLast())"
            ending = (.versionTooHigh(text), problem)
        default: break
        }
    }

    /// Changes the voters as `Raft.applyConfChange` does.
    private mutating func changeVoters(_ change: ConfChange) {
        var voters = Set(end.confState.members)
        switch change.kind {
        case .add where !change.isLearner && change.member != .none: voters.insert(change.member)
        case .remove: voters.remove(change.member)
        case .add, .update: break
        }
        end.confState = ConfState(members: voters.sorted())
    }
}

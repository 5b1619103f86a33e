package import Platform
package import RaftModel
package import StateMachine

extension ReplayedLog {
    /// A tool needs no voters, and reads on after the removal of the log's member.
    package init(reading state: MemberState, within memory: MemoryCeiling) {
        var start = SnapshotMetadata()
        (start.index, start.term) = (state.appliedIndex, state.appliedTerm)
        self.init(after: start, state, member: nil, within: memory)
    }

    /// Applies the next entry. Returns why it cannot be applied, or nil.
    package mutating func follow(_ entry: Entry, on state: MemberState) -> String? {
        _ = apply(entry, to: state, monotonic: 0, wall: 0)
        return problem
    }
}

internal import RaftModel

/// The moment at which a client closed its sending side.
///
/// Some clients do that after their request, and read on. Others have given up, and TCP does not
/// tell the two apart. So their writes go on only while nothing makes them wait for the cluster.
package struct InputEnd {
    /// nil if the member could not take writes at that moment.
    private let leaderChanges: UInt64?

    package init(_ engine: EngineAccess) {
        leaderChanges = engine.leader != .none && engine.servesReads ? engine.leaderChanges : nil
    }

    /// Whether the client counts as gone, so that no further write of it may be proposed.
    package func isFinal(_ engine: EngineAccess) -> Bool { leaderChanges != engine.leaderChanges }
}

/// The settings of etcd 3 for Raft and its connections.
package struct RaftTuning: Equatable, Sendable {
    /// The silence after which a connection to a peer is closed. kvd has one limit for both
    /// directions. As in etcd, it is at least 5 s.
    package let peerSilenceMax: Duration
    package let advancesFirstElection: Bool

    init(_ values: FlagValues) {
        let limits = [values.raftReadTimeout, values.raftWriteTimeout]
        // The upper bound keeps sums of deadlines within an Int64.
        peerSilenceMax = min(
            limits.compactMap { $0 }.reduce(.seconds(5), max), .seconds(86400))
        advancesFirstElection = values.initialElectionTickAdvance
    }
}

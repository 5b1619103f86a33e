internal import TextFormats

/// The settings of etcd 3 for Raft and its connections.
package struct RaftTuning: Equatable, Sendable {
    /// The silence after which a connection to a peer is closed. kvd has one limit for both
    /// directions. As in etcd, it is at least 5 s.
    package let peerSilenceMax: Duration
    package let advancesFirstElection: Bool

    init(_ arguments: ServerArguments) {
        let limits = [arguments.raftReadTimeout, arguments.raftWriteTimeout]
        // The upper bound keeps sums of deadlines within an Int64.
        peerSilenceMax = min(
            limits.compactMap(GoValue.duration).reduce(.seconds(5), max), .seconds(86400))
        advancesFirstElection = arguments.initialElectionTickAdvance
    }
}

extension FlagTable {
    static let raftTuning: [FlagDefinition] = [
        .init(
            "initial-election-tick-advance", .boolean, default: "true", .clustering, since: "3.2",
            "Shortens the wait for the first election after a start."),
        .init(
            "raft-read-timeout", .syntax(.duration), default: "5s", .clustering, since: "3.5",
            "The silence after which a connection to a peer is closed; at least 5s."),
        .init(
            "raft-write-timeout", .syntax(.duration), default: "5s", .clustering, since: "3.5",
            "The same limit; the longer of the two counts."),
    ]
}

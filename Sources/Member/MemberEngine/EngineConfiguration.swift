package import Cluster
package import StateMachine
package import Logging
import Platform
import Raft
package import RaftModel

/// An engine's settings.
package struct EngineConfiguration: Sendable {
    package var member: MemberID
    package var cluster: ClusterID
    /// The attributes that this member publishes.
    package var attributes: MemberAttributes
    /// Heartbeat intervals until an election. The timeout is drawn between this and twice this.
    package var electionTicks: Int
    package var heartbeatInterval: Duration
    /// `--initial-election-tick-advance`
    package var advancesFirstElection = true
    /// Seeds the election timeouts and `historyName`. Each start of each member needs its own.
    package var seed: UInt64
    /// The most requests that can wait at once. More are refused.
    package var pendingMax = 65_536
    package var store = StateOptions()
    /// The log after the last snapshot exceeds the state's size by at most this.
    package var snapshotSlackBytes = SnapshotPolicy().slackBytes
    /// `--snapshot-count` and `--snapshot-bytes`: see `SnapshotPolicy`.
    package var snapshotEntryCount = Defaults.snapshotEntryCount
    package var snapshotLogBytes = Defaults.snapshotLogBytes
    package var flow = FlowLimits()
    /// Applied entries that stay in memory although all followers have them, within
    /// `flow.cachedBytes`. A new leader may need them.
    package var catchUpEntries = 5000
    /// The log in memory is trimmed whenever so many bytes of it were applied. Entries that stay
    /// longer keep the pages of closed connections from going back to the system.
    package var trimLogBytes = 256 << 10
    /// The keys that expire in one of the `ExpirySteps`, a few milliseconds of work. One turn
    /// removes at most twice as many, whatever the log says.
    package var expiryStepCount = 1000
    /// nil if a leader sends and writes everything at once.
    package var hold: HoldSettings?
    /// Entries between comparisons of the members' stores, or 0 for none.
    package var verifyEntryCount = Defaults.verifyEntryCount
    /// `--strict-reconfig-check`: see `Membership.keepsQuorum`.
    package var refusesUnsafeReconfiguration = false
    package var mode = EtcdMode()
    package var v3 = V3DutySettings()
    package var serverLog = Logger(label: "etcdserver")
    package var raftLog = Logger(label: "raft")

    package init(
        member: MemberID, cluster: ClusterID, attributes: MemberAttributes, electionTicks: Int,
        heartbeatInterval: Duration, seed: UInt64
    ) {
        precondition(member != .none, "0 is not a member's id")
        precondition(electionTicks > 1, "an election takes longer than a heartbeat")
        self.member = member
        self.cluster = cluster
        self.attributes = attributes
        self.electionTicks = electionTicks
        self.heartbeatInterval = heartbeatInterval
        self.seed = seed
    }

    package var electionTimeout: Duration { heartbeatInterval * electionTicks }

    /// How long a request waits for its answer: 5 s and two election timeouts, as in etcd.
    package var requestTimeout: Duration { .seconds(5) + electionTimeout * 2 }
}

extension EngineConfiguration {
    /// The name that this member proposes for a history without one.
    var historyName: ClusterHistory.Name? {
        var random = SplitMix64(seed: seed)
        return ClusterHistory.Name(max(1, random.next()))
    }

    var raft: Raft.Configuration {
        var raft = Raft.Configuration(id: member, electionTicks: electionTicks, seed: seed)
        raft.fastForwardsFirstElection = advancesFirstElection
        raft.features = .etcd23
        raft.readsCompactedEntries = true
        raft.messageBytesMax = flow.messageBytes
        raft.inFlightBytesMax = flow.inFlightBytes
        raft.backlogBytesMax = flow.backlogBytes
        raft.committedBytesMax = flow.turnBytes
        // The backlog's limit holds proposals back, where this one would drop them.
        raft.uncommittedBytesMax = .max
        // This is room for what six followers can forward.
        raft.bufferedBytesMax = 64 << 20
        return raft
    }
}

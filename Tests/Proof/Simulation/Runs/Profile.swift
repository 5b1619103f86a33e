/// A kind of run: its faults, how frequent they are, and what must happen.
package struct Profile: Sendable {
    /// A workload or a condition that only some profiles have.
    package enum Feature: Sendable {
        case feeds, auth, cancellations, locks, compares, space, ceiling, etcdImport, divergence
        case histories, etcdPeers
    }

    package var name: String
    package var purpose: String
    /// The sizes of cluster that a run may start with.
    package var members: [Int]
    /// The faults, with the mean virtual time between two of a kind.
    package var faults: [(kind: Fault.Kind, everyMilliseconds: Int)]
    /// Whether messages may be lost, repeated, delayed and reordered.
    package var network: Bool
    /// Whether snapshots are frequent and the log is short.
    package var snapshots: Bool
    /// The clients of v3 keys. With any, there are also v3 watchers and holders of leases.
    package var v3Clients = 0
    package var features: [Feature] = []
    /// The events that must occur in a campaign of this profile.
    package var requiredEvents: [Coverage.Counter]

    /// Whether the members have a `SimulatedPort`.
    var hasPort: Bool { v3Clients > 0 || !features.isEmpty }

    func has(_ feature: Feature) -> Bool { features.contains(feature) }

    package static func named(_ name: String) -> Profile? { all.first { $0.name == name } }

    package static let all: [Profile] = [
        everything, calm, network, crashes, disks, membership, snapshots, clocks, outages, rot,
        memory, absence, v3, leases, watches, auth, cancels, locks, compares, space, ceiling,
        etcdImport, repair, pair, restores, foundings, copies, mixed,
    ]

    static let everything = Profile(
        name: "everything", purpose: "all faults in one run", members: [1, 3, 3, 5, 7],
        faults: [
            (.split, 4000), (.oneWay, 6000), (.bridge, 8000), (.flapping, 8000),
            (.isolateLeader, 5000), (.kill, 2500), (.powerLoss, 2500), (.powerLossAtCall, 2500),
            (.killLeader, 3500), (.powerLossOfAll, 20_000), (.diskFull, 3000), (.diskSlow, 5000),
            (.diskError, 8000), (.pause, 5000), (.clockJump, 5000), (.clockDrift, 9000),
            (.addMember, 6000), (.removeMember, 7000), (.updateMember, 9000), (.transfer, 5000),
            (.snapshot, 5000), (.rot, 6000), (.stop, 4000), (.diskStall, 9000),
            (.outage, 40_000),
        ],
        network: true, snapshots: true,
        requiredEvents: calm.requiredEvents + network.requiredEvents + crashes.requiredEvents
            + disks.requiredEvents
            + membership.requiredEvents + snapshots.requiredEvents + clocks.requiredEvents)

    static let calm = Profile(
        name: "calm", purpose: "nothing goes wrong", members: [1, 3, 5], faults: [],
        network: false, snapshots: false,
        requiredEvents: [
            .messageDelivered, .leader, .writeAcknowledged, .writeRefusedByStore,
            .readLinearizable, .readPlain, .watchEvent, .watchPastStreamed, .watchContinued,
            .listingRead, .writePipelined,
            .backupRead, .historyChecked, .storesCompared, .endedInAgreement,
        ])

    static let network = Profile(
        name: "network", purpose: "messages are lost, delayed, repeated, reordered and cut off",
        members: [3, 3, 4, 5, 7],
        faults: [
            (.split, 1500), (.oneWay, 2000), (.bridge, 3000), (.flapping, 3000),
            (.isolateLeader, 2000),
        ],
        network: true, snapshots: false,
        requiredEvents: [
            .messageLost, .messageDuplicated, .messageReordered, .messageCut, .partitionSplit,
            .partitionOneWay, .partitionBridge, .partitionFlapping, .leaderIsolated, .preCandidate,
            .candidate, .voteGranted, .voteRejected, .voteIgnored, .leaderChanged, .quorumLost,
            .higherTermSeen, .lowerTermIgnored, .logTruncated, .writeAmbiguous,
        ])

    static let crashes = Profile(
        name: "crashes", purpose: "members are killed at any moment, power fails inside any call",
        members: [1, 3, 3, 5],
        faults: [
            (.kill, 800), (.powerLoss, 800), (.powerLossAtCall, 600), (.killLeader, 1500),
            (.powerLossOfAll, 6000),
        ],
        network: false, snapshots: true,
        requiredEvents: [
            .processKilled, .powerLost, .powerLostInCall, .killedBeforeReport, .leaderLost,
            .restarted, .tornTailCut, .watchRestarted, .logStreamed,
        ])

    static let disks = Profile(
        name: "disks", purpose: "disks are full, slow, stall, and fail calls", members: [3, 3, 5],
        faults: [
            (.diskFull, 2000), (.diskSlow, 1500), (.diskError, 1500), (.powerLossAtCall, 2000),
            (.diskStall, 2500),
        ],
        network: false, snapshots: true,
        requiredEvents: [
            .diskSlow, .diskFull, .diskBackAgain, .diskError, .memberStoppedByDisk, .segmentCut,
            .diskStalled, .windowFull, .leaderBacklogged, .followerBacklogged, .turnLimited,
        ])

    static let membership = Profile(
        name: "membership", purpose: "members come and go while others fail",
        members: [1, 2, 3, 3, 4],
        faults: [
            (.addMember, 1200), (.removeMember, 1500), (.updateMember, 3000), (.transfer, 2500),
            (.kill, 2500), (.powerLoss, 3000), (.split, 4000), (.isolateLeader, 4000),
            (.stop, 2000),
        ],
        network: true, snapshots: true,
        requiredEvents: [
            .memberAdded, .memberRemoved, .memberUpdated, .leadershipTransferred, .transferStarted,
            .memberInvited, .memberStopped,
        ])

    static let snapshots = Profile(
        name: "snapshots", purpose: "snapshots and compaction while members fail",
        members: [3, 3, 5],
        faults: [
            (.snapshot, 500), (.split, 1500), (.isolateLeader, 2500), (.kill, 1500),
            (.powerLossAtCall, 1200), (.oneWay, 3000), (.addMember, 4000), (.removeMember, 5000),
        ],
        network: true, snapshots: true,
        requiredEvents: [
            .snapshotSaved, .snapshotSent, .snapshotInstalled, .snapshotNeeded, .segmentReleased,
            .logCompacted, .watchCleared, .snapshotTransferCut, .snapshotTransferResumed,
            .logRead, .logReadGone, .logReadTooLong, .logReadDamaged,
        ])

    static let clocks = Profile(
        name: "clocks", purpose: "clocks jump and drift, members are paused", members: [3, 3, 5],
        faults: [
            (.clockJump, 800), (.clockDrift, 1500), (.pause, 1000), (.killLeader, 4000),
        ],
        network: false, snapshots: false,
        requiredEvents: [.wallClockJumped, .clockDrifted, .memberPaused, .keyExpired])

    static let outages = Profile(
        name: "outages", purpose: "the whole cluster is down while the wall clock goes on",
        members: [1, 3, 3, 5], faults: [(.outage, 5000)], network: false, snapshots: false,
        requiredEvents: [.outage, .keyExpired, .expiryStep, .expiryResumed])

    static let memory = Profile(
        name: "memory", purpose: "members reach their memory limits while leaders change",
        members: [1, 3, 3, 5],
        faults: [(.memoryShort, 1500), (.killLeader, 6000), (.kill, 6000), (.transfer, 4000)],
        network: false, snapshots: false,
        requiredEvents: [
            .growthRefused, .growthRefusedForOther, .replacementRefused, .deletedWhileFull,
        ])

    static let absence = Profile(
        name: "absence", purpose: "a member stays down, and another forgets that it is a kvd",
        members: [3, 5, 5, 7], faults: [(.absence, 1000), (.split, 8000), (.oneWay, 8000)],
        network: false, snapshots: false,
        requiredEvents: [.memberAbsent, .voteIgnored, .lowerTermIgnored])

    static let v3 = Profile(
        name: "v3", purpose: "v3 transactions, watches and leases under all faults",
        members: [1, 3, 3, 5], faults: everything.faults, network: true, snapshots: true,
        v3Clients: 4,
        requiredEvents: [
            .v3SwitchRefused, .v3SwitchedOn, .v3WriteAnswered, .v3Read, .v3Compacted,
            .v3CompactedByMember, .noSpaceRaised, .noSpaceEnded, .v3WatchEvent, .v3WatchResumed,
            .v3WatchCompacted, .leaseExpired, .snapshotInstalled, .restarted, .backupRead,
            .deletionResumed,
        ])

    static let leases = Profile(
        name: "leases", purpose: "leases are renewed at the last moment while leaders change",
        members: [1, 3, 3, 3, 5],
        faults: [
            (.pause, 2000), (.isolateLeader, 3000), (.oneWay, 5000), (.killLeader, 6000),
            (.transfer, 3000), (.diskSlow, 2000), (.diskStall, 6000), (.clockJump, 4000),
        ],
        network: true, snapshots: false, v3Clients: 1,
        requiredEvents: [
            .leaseRenewed, .leaseExpired, .leaseRevoked, .leaseCheckpointed, .memberPaused,
            .leaderChanged,
        ])

    static let watches = Profile(
        name: "watches", purpose: "slow and fast clients of v2's streams and v3's watches",
        members: [1, 3, 3],
        faults: [
            (.kill, 3000), (.split, 4000), (.stop, 5000), (.addMember, 4000), (.removeMember, 6000),
            (.loneRestart, 8000),
        ],
        network: false, snapshots: true, v3Clients: 4, features: [.feeds],
        requiredEvents: [
            .feedEvent, .feedEventLate, .feedCleared, .v3WatchEvent, .v3WatchBlocked,
            .v3WatchProgress, .v3WatchCompacted, .callHeld, .loneRestart,
        ])

    static let auth = Profile(
        name: "auth", purpose: "users, roles and rights change while clients write and read",
        members: [1, 3, 3, 3],
        faults: [
            (.kill, 3000), (.powerLoss, 5000), (.split, 2000), (.isolateLeader, 4000),
            (.loneRestart, 15_000),
        ],
        network: false, snapshots: true, features: [.auth],
        requiredEvents: [
            .rightsChanged, .writePermitted, .writeDenied, .readPermitted, .readDenied,
            .tokenAccepted, .tokenRefused, .closedKeysRefused, .closedV2Refused,
        ])

    static let cancels = Profile(
        name: "cancels", purpose: "clients of both APIs give up while leaders change",
        members: [3, 3, 5],
        faults: [
            (.killLeader, 2500), (.isolateLeader, 2500), (.split, 3000), (.transfer, 2000),
            (.pause, 4000), (.diskStall, 8000), (.addMember, 5000),
        ],
        network: true, snapshots: false, features: [.cancellations],
        requiredEvents: [.callCanceled, .callCanceledWithoutLeader, .canceledWriteApplied])

    static let locks = Profile(
        name: "locks", purpose: "contenders for a lock give up, and try another member",
        members: [3, 3, 5],
        faults: [
            (.congestion, 200), (.killLeader, 8000), (.isolateLeader, 5000), (.split, 4000),
            (.pause, 8000),
        ],
        network: false, snapshots: false, features: [.locks],
        requiredEvents: [.lockHeld, .lockQueueLeft])

    static let compares = Profile(
        name: "compares", purpose: "transactions compare their keys in many turns",
        members: [1, 3], faults: [(.kill, 1000), (.snapshot, 1000)], network: false,
        snapshots: true, features: [.compares], requiredEvents: [.longCompare])

    static let space = Profile(
        name: "space", purpose: "v3 keys churn at their quota, on small volumes",
        members: [1, 3, 3, 3], faults: [(.split, 1500), (.kill, 4000), (.powerLoss, 6000)],
        network: false, snapshots: true, features: [.space],
        requiredEvents: [.refusedAtQuota, .noSpaceRaised, .noSpaceEnded, .volumeShort])

    static let ceiling = Profile(
        name: "ceiling", purpose: "v3 keys fill the members' memory, and are deleted",
        members: [1, 3, 3, 3], faults: [(.kill, 2000), (.split, 2000), (.snapshot, 2000)],
        network: false, snapshots: true, features: [.ceiling],
        requiredEvents: [.growthRefused, .v3Compacted, .keysDropped])

    static let etcdImport = Profile(
        name: "import", purpose: "members start on etcd 3's data, and the power fails meanwhile",
        members: [1, 3, 3, 5],
        faults: [
            (.kill, 1000), (.powerLoss, 1000), (.powerLossAtCall, 1000), (.split, 3000),
            (.addMember, 3000),
        ],
        network: false, snapshots: true, v3Clients: 2, features: [.etcdImport],
        requiredEvents: [.importInterrupted, .etcdDataAdopted, .stoppedBesideEtcd, .v3Read])

    static let repair = Profile(
        name: "repair", purpose: "a follower's v3 keys change behind its back", members: [3],
        faults: [], network: false, snapshots: false, v3Clients: 2, features: [.divergence],
        requiredEvents: [.storeDiverged, .storeReplaced, .v3WatchEndedByRepair])

    static let mixed = Profile(
        name: "mixed", purpose: "the state of a kvd among etcds 3 is made to differ",
        members: [3, 3, 4, 5],
        faults: [
            (.rot, 2000), (.transfer, 1500), (.split, 5000), (.kill, 20_000), (.powerLoss, 20_000),
            (.powerLossAtCall, 15_000), (.snapshot, 1000),
        ],
        network: true, snapshots: true, features: [.etcdPeers],
        requiredEvents: [.storeDiverged, .leaderDiverged, .storeReplaced])

    static let restores = Profile(
        name: "restores", purpose: "an operator restores, recovers, wipes and brings old dirs back",
        members: [1, 3, 3, 3, 3, 5],
        faults: [
            (.backup, 2000), (.restoreDrill, 700), (.restore, 3000), (.recover, 10_000),
            (.force, 10_000), (.wipe, 12_000), (.oldDirectory, 4000), (.addMember, 3000),
            (.kill, 4000), (.powerLoss, 4000), (.powerLossAtCall, 2000), (.split, 4000),
        ],
        network: true, snapshots: true, features: [.histories],
        requiredEvents: [
            .archiveWritten, .archiveGap, .archivePruned, .archiveInterrupted, .restoredBackup,
            .restoredEnd, .restoredIndex, .restoredRevision, .restoredTime, .restoredAll,
            .restoredMajority, .restoredTwice, .revisionRaised, .pointRefused, .choiceDemanded,
            .toolInterrupted, .incompleteDirRefused, .clusterRecovered, .clusterForced, .dirWiped,
            .oldDirReturned, .otherHistoryRefused, .twinRefused, .historyRevived, .memberInvited,
            .powerLostInCall, .snapshotInstalled, .writeAcknowledged,
        ])

    static let foundings = Profile(
        name: "foundings", purpose: "a member begins twice, and some members meet each of its dirs",
        members: [3, 3, 5], faults: [(.beginTwice, 6000), (.backup, 8000), (.kill, 10_000)],
        network: true, snapshots: true, features: [.histories],
        requiredEvents: [.twinRefused, .restoredTwice, .historyRevived, .writeAcknowledged])

    static let copies = Profile(
        name: "copies", purpose: "a majority goes back to earlier copies of its data dirs",
        members: [3, 3, 5],
        faults: [
            (.copy, 1500), (.revert, 2500), (.oldDirectory, 8000), (.kill, 4000),
            (.powerLoss, 6000), (.split, 4000),
        ],
        network: true, snapshots: true, features: [.histories],
        requiredEvents: [.revertedToCopies, .historyBranched, .twinRefused, .historyRevived])

    static let pair = Profile(
        name: "pair", purpose: "the member with the longer of two logs has a damaged store",
        members: [2], faults: [(.rot, 300)], network: false, snapshots: true,
        requiredEvents: [.storeReplaced])

    static let rot = Profile(
        name: "rot", purpose: "files of one member are damaged while it is down",
        members: [3, 3, 5],
        faults: [(.rot, 1200), (.kill, 3000), (.powerLoss, 4000), (.snapshot, 3000)],
        network: false, snapshots: true,
        requiredEvents: [
            .rotPlanted, .rotRefused, .rotSalvaged, .rotHarmless, .rejoined, .storeReplaced,
        ])
}

/// Counts the kinds of events that simulations must cover.
package struct Coverage: Sendable {
    package enum Counter: Int, CaseIterable, Sendable {
        // The network.
        case messageDelivered, messageLost, messageDuplicated, messageReordered, messageCut
        case partitionSplit, partitionOneWay, partitionBridge, partitionFlapping, leaderIsolated
        // Ends and starts.
        case processKilled, powerLost, powerLostInCall, killedBeforeReport, leaderLost
        case restarted, startFailed, tornTailCut, memberPaused, memberStopped, outage
        case loneRestart, memberAbsent
        // Disks.
        case diskSlow, diskStalled, diskFull, diskBackAgain, diskError, memberStoppedByDisk
        case rotPlanted, rotRange, rotLostFile, rotRefused, rotSalvaged, rotHarmless, memberReplaced
        case storeReplaced, storeDiverged, leaderDiverged, volumeShort
        // Memory limits.
        case growthRefused, growthRefusedForOther, replacementRefused, deletedWhileFull
        case keysDropped
        // Clocks.
        case wallClockJumped, clockDrifted, expiryStep, expiryResumed, deletionResumed
        // Members.
        case memberAdded, memberRemoved, memberUpdated, memberChangeRefused, memberChangeAmbiguous
        case leadershipTransferred, memberInvited
        // Snapshots and the log's segments.
        case snapshotSaved, snapshotFailed, snapshotSent, snapshotInstalled, snapshotTransferCut
        case snapshotTransferResumed, snapshotHeldWrites, logStreamed
        case segmentCut, segmentReleased, logTruncated, logCompacted
        case logRead, logReadGone, logReadTooLong, logReadDamaged
        // Limits.
        case windowFull, leaderBacklogged, followerBacklogged, turnLimited
        // Raft.
        case followerAgain, preCandidate, candidate, leader, electionPutOff
        case voteGranted, voteRejected, voteIgnored, leaderChanged, quorumLost
        case higherTermSeen, lowerTermIgnored, transferStarted, transferAborted
        case snapshotNeeded, snapshotIgnored, confChangeRefused, removalPutOff, proposalsDropped
        case rejoined, acknowledgementsForgotten
        // Clients.
        case writeAcknowledged, writeRefusedByStore, writeAmbiguous, writeRefused, writePipelined
        case readLinearizable, readPlain, readGated, readFailed, readWithoutLeader
        case watchEvent, watchPastStreamed, watchContinued, watchRestarted, watchCleared, keyExpired
        case listingRead, backupRead, feedEvent, feedEventLate, feedCleared
        case callHeld, callCanceled, callCanceledWithoutLeader, canceledWriteApplied
        // The v3 API.
        case v3SwitchRefused, v3SwitchedOn, v3WriteAnswered, v3Read
        case v3Compacted, v3CompactedByMember, noSpaceRaised, noSpaceEnded, refusedAtQuota
        case v3WatchEvent, v3WatchResumed, v3WatchCompacted, v3WatchBlocked, v3WatchProgress
        case v3WatchEndedByRepair
        case leaseRenewed, leaseExpired, leaseRevoked, leaseCheckpointed
        case lockHeld, lockQueueLeft, longCompare
        // Auth.
        case rightsChanged, writePermitted, writeDenied, readPermitted, readDenied
        case tokenAccepted, tokenRefused, closedKeysRefused, closedV2Refused
        // The import from etcd 3.
        case importInterrupted, etcdDataAdopted, stoppedBesideEtcd
        // The archive, and histories.
        case archiveWritten, archiveGap, archivePruned, archiveInterrupted
        case restoredBackup, restoredEnd, restoredIndex, restoredRevision, restoredTime
        case restoredAll, restoredMajority, restoredTwice, revisionRaised
        case pointRefused, choiceDemanded, toolInterrupted, incompleteDirRefused
        case clusterRecovered, clusterForced, dirWiped, oldDirReturned
        case otherHistoryRefused, twinRefused, twinKeptApart, historyRevived
        case revertedToCopies, historyBranched
        // Checks.
        case historyChecked, storesCompared, endedInAgreement
    }

    private var counts = [UInt64](repeating: 0, count: Counter.allCases.count)

    package init() {}

    package subscript(counter: Counter) -> UInt64 { counts[counter.rawValue] }

    package mutating func count(_ counter: Counter, _ times: UInt64 = 1) {
        counts[counter.rawValue] += times
    }

    package mutating func add(_ other: Coverage) {
        for i in counts.indices { counts[i] += other.counts[i] }
    }

    /// Returns those of `required` that never happened.
    package func missing(of required: [Counter]) -> [Counter] {
        required.filter { self[$0] == 0 }
    }

    /// One line for each counter.
    package var table: String {
        Counter.allCases.map { counter in
            let number = String(self[counter])
            let padding = String(repeating: " ", count: max(1, 12 - number.utf8.count))
            return "\(padding)\(number)  \(counter)"
        }.joined(separator: "\n")
    }
}

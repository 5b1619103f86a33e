import Cluster
import MemberDriver
import MemberEngine
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// The settings of the members of a `Site` or a `MixedSite`, which vary less than a `Host`'s.
extension RunConditions {
    func plainRecovery(_ clocks: Clocks) -> Recovery<SimulatedStorage>.Options {
        var options = Recovery<SimulatedStorage>.Options(
            store: StateOptions(), wal: walOptions, monotonic: clocks.monotonic,
            unixSeconds: clocks.wall / Simulation.second, logger: Host.silent)
        (options.walLog, options.keptTail.entryCount) = (Host.silent, keptTailEntries)
        return options
    }

    func plainConfiguration(
        of member: MemberID, named name: String, in cluster: ClusterID, seed: UInt64
    ) -> EngineConfiguration {
        var options = EngineConfiguration(
            member: member, cluster: cluster,
            attributes: MemberAttributes(name: name, clientURLs: ["http://\(name):2379"]),
            electionTicks: electionTicks, heartbeatInterval: .milliseconds(100), seed: seed)
        options.snapshotEntryCount = snapshotEntries
        options.catchUpEntries = catchUpEntries
        options.trimLogBytes = trimLogBytes
        options.flow.cachedBytes = flow.cachedBytes
        options.flow.catchUpSlackBytes = flow.catchUpSlackBytes
        (options.serverLog, options.raftLog) = (Host.silent, Host.silent)
        return options
    }
}

extension WAL {
    /// Does at once what the log's writer does in the background.
    func maintainSegments() {
        if let job = nextPreparation() { prepared(try? job.run(), by: job) }
        if let job = nextRelease() { released(job.run()) }
    }
}

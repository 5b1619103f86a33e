internal import Cluster
internal import MemberEngine
internal import RaftModel
internal import StateMachine
internal import V3Model
internal import V3Store

extension StatusResponse {
    init(_ engine: Engine) {
        let (keys, version) = (engine.state.v3.view.keys, Compatibility.etcd3Version)
        // etcdctl divides by the size.
        let size = Int64(max(1, keys.quotaBytes))
        self.init(
            header: ResponseHeader(
                clusterID: engine.clusterID.rawValue, memberID: engine.memberID.rawValue,
                revision: keys.revision, raftTerm: engine.term),
            version: "\(version)", dbSize: size, leader: engine.leader.rawValue,
            raftIndex: engine.commitIndex, raftTerm: engine.term,
            raftAppliedIndex: engine.appliedIndex, errors: Self.errors(engine, keys.alarms),
            dbSizeInUse: size,
            isLearner: engine.membership.learner(engine.memberID)?.isEtcdLearner ?? false,
            storageVersion: "\(version.withoutPatch)",
            dbSizeQuota: Int64(engine.configuration.v3.quotaBytes ?? -1))
    }

    /// The reasons for which this member refuses calls, with etcd's texts where it has them.
    private static func errors(_ engine: Engine, _ alarms: [AlarmMember]) -> [String] {
        var errors = engine.leader == .none ? [V3Error.noLeader.message] : []
        errors += alarms.map {
            "memberID:\($0.memberID) alarm:\($0.alarm == .corrupt ? "CORRUPT" : "NOSPACE") "
        }
        let full = (engine.memory.isFull ? [engine.memberID] : []) + engine.memory.fullMembers
        var refusals = full.map(Refusal.memoryFull)
        if engine.isDiskFull { refusals.append(.diskFull) }
        if engine.isDiskStalled { refusals.append(.diskStalled) }
        if engine.needsStateTransfer {
            refusals.append(engine.isDamaged ? .stateIsVoid : .loadingSnapshot)
        }
        errors += refusals.map(\.description)
        guard errors.isEmpty, !engine.isReadable else { return errors }
        return ["this member is catching up; its revision may be behind"]
    }
}

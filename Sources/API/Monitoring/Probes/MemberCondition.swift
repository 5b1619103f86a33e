internal import Cluster
internal import MemberEngine
internal import RaftModel
internal import StateMachine
internal import V3Model
internal import V3Store

/// The facts that probes judge, and the reasons for failures in etcd's words.
///
/// A liveness probe passes whenever the engine's thread answers it. A restart would help neither a
/// member without a quorum, nor one that catches up or waits for its disk.
struct MemberCondition {
    var hasLeader = true
    var isReadable = true
    var isDiskFull = false
    var isMemoryFull = false
    var isDiskStalled = false
    /// The store differs from the other members' and is being replaced.
    var isDamaged = false
    var historyRefusal: Refusal?
    var isLearner = false
    /// The alarms of the v3 API, of any member.
    var alarms: [AlarmType] = []
    /// Why the probe's linearizable read failed; nil if it worked, or if there was none.
    var readRefusal: Refusal?

    /// Returns why `/health` fails, or nil if it passes.
    func failure(ofHealth probe: Probe) -> String? {
        let isFull = isDiskFull || isMemoryFull || alarms.contains(.noSpace)
        if isFull, !probe.ignoresNoSpace { return "ALARM NOSPACE" }
        if isCorrupt, !probe.ignoresCorruption { return "ALARM CORRUPT" }
        guard probe.isSerializable != true else { return nil }
        if isDiskStalled { return Refusal.diskStalled.description }
        guard hasLeader else { return "RAFT NO LEADER" }
        return (localReadFailure ?? readRefusal?.description).map { "RANGE ERROR:\($0)" }
    }

    /// Returns why a check of `/livez` or `/readyz` fails, or nil if it passes.
    func failure(of check: Probe.Check, in kind: Probe.Kind) -> String? {
        switch check {
        case .dataCorruption: isCorrupt ? "alarm activated: CORRUPT" : nil
        case .serializableRead: kind == .livez ? nil : localReadFailure
        case .linearizableRead: hasLeader ? readRefusal?.description : "etcdserver: no leader"
        case .nonLearner: isLearner ? "not supported for learner" : nil
        }
    }

    private var isCorrupt: Bool { isDamaged || alarms.contains(.corrupt) }

    private var localReadFailure: String? {
        if isDiskStalled { return Refusal.diskStalled.description }
        if isDamaged { return Refusal.stateIsVoid.description }
        if let historyRefusal { return historyRefusal.description }
        return isReadable ? nil : "etcdserver: this member is catching up with the others"
    }
}

extension MemberCondition {
    init(_ engine: Engine, readRefusal: Refusal? = nil) {
        self.init(
            // A member that has stopped follows no leader any more.
            hasLeader: engine.isDiskStalled ? engine.leader != .none : engine.isHealthy,
            isReadable: engine.isReadable, isDiskFull: engine.isDiskFull,
            isMemoryFull: engine.memory.isFull,
            isDiskStalled: engine.isDiskStalled, isDamaged: engine.isDamaged,
            historyRefusal: engine.historyRefusal, isLearner: engine.isLearner,
            alarms: engine.state.v3.view.keys.alarms.map(\.alarm), readRefusal: readRefusal)
    }
}

extension Engine {
    var isLearner: Bool { membership.learner(memberID) != nil }
}

import Cluster
import MemberDriver
import MemberEngine
import NIOCore
import RaftModel
import StateMachine
import Storage
import StorageIO

/// Reports this member's state for `systemctl status`.
final class ServiceReport {
    private let manager: ServiceManager
    private let engine: Engine
    private let delaysReadiness: Bool
    /// Only in kvd's own unit, whose users may start a stopped cluster member by member.
    private let quorum: QuorumProbe?
    private var saidReady = false
    private var said = ""
    private var watchdog: RepeatedTask?

    /// - Parameter isJoining: the member is new in a running cluster.
    init(
        _ manager: ServiceManager, _ engine: Engine, _ start: MemberStart<PosixStorage>,
        isJoining: Bool, _ eventLoop: any EventLoop
    ) {
        (self.manager, self.engine) = (manager, engine)
        // After a kill, the first v3 write may not be known as committed.
        let usesV3 = start.usesV3 || start.log.entries.contains { LogCommand($0.data).isV3Switch }
        // etcd feeds no watchdog, so its units have none.
        let hasOwnUnit = manager.watchdogNanoseconds != nil
        delaysReadiness = engine.configuration.mode.delaysReadiness(
            usesV3: usesV3, isJoining: isJoining, hasOwnUnit: hasOwnUnit)
        quorum = hasOwnUnit ? QuorumProbe(on: eventLoop) : nil
        watchdog = manager.prove(eventLoop)
    }

    /// Reports changes. To be called at each tick.
    ///
    /// The first tick comes when the ports are served, which is when etcd 2 reports `READY=1`.
    /// etcd 3 waits until it has joined, so that a rolling restart stops at a broken member.
    func update() {
        let status = status
        if !saidReady, engine.leader == .none {
            quorum?.update(voters: engine.membership.members, own: engine.memberID)
        }
        if !saidReady, !delaysReadiness || hasJoined || quorum?.isClusterDown == true {
            saidReady = manager.tell("READY=1", "STATUS=\(status)")
            if saidReady { said = status }
        } else if status != said, manager.tell("STATUS=\(status)") {
            said = status
        }
    }

    func stopping() {
        watchdog?.cancel()
        manager.tell("STOPPING=1", "STATUS=Stopping")
    }

    /// A member with a full disk cannot publish itself, but must keep running to free the disk.
    private var hasJoined: Bool {
        engine.isPublished || (engine.isDiskFull && engine.standing == .caughtUp)
    }

    private var trouble: String {
        if engine.isDiskFull { return ", and refuses writes: its disk is full" }
        return engine.memory.isFull ? ", and refuses new keys: its memory is full" : ""
    }

    private var status: String {
        let who = "Member \(engine.memberID) of cluster \(engine.clusterID)"
        guard engine.isMember else { return "\(who): waiting for a leader's entries to join it" }
        guard !engine.isDiskStalled else { return "\(who): not serving: its disk is stalled" }
        guard engine.leader != .none else { return "\(who): waiting for a leader" }
        let size = engine.membership.members.count
        let role = engine.isLeader ? "leads" : "follows \(engine.leader)"
        guard engine.isPublished else { return "\(who): \(role), joining" }
        return "\(who): \(role) at term \(engine.term), of \(size) members\(trouble)"
    }
}

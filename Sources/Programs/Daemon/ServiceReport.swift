import Cluster
import MemberEngine
import NIOCore
import RaftModel

/// Reports this member's state for `systemctl status`.
final class ServiceReport {
    private let manager: ServiceManager
    private let engine: Engine
    private var saidReady = false
    private var said = ""
    private var watchdog: RepeatedTask?

    init(_ manager: ServiceManager, _ engine: Engine, _ eventLoop: any EventLoop) {
        (self.manager, self.engine) = (manager, engine)
        watchdog = manager.prove(eventLoop)
    }

    /// Reports changes. To be called at each tick.
    ///
    /// The first tick comes when the ports are served, and reports `READY=1` as etcd does. It does
    /// not wait for a quorum, because the next machine's unit may start after this one.
    func update() {
        let status = status
        if !saidReady {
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

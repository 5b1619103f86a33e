package import MemberEngine
import Logging
import RaftModel

/// A clean stop. Leadership is handed over and waiting requests are answered, so that a restart
/// causes no election timeout and no failed write.
///
///     handingOver ──another leads──▶ draining ──all answered──▶ lingering ──a heartbeat──▶ retired
///          └── no member can take over, or it took too long: on to draining ──┘
///
/// While handing over, this member accepts requests and passes them to the next leader. While
/// draining, it accepts none. It lingers to pass on messages that others sent before they knew the
/// new leader.
struct Retirement {
    enum Phase {
        case handingOver
        case draining
        case lingering
        case retired
    }

    var phase = Phase.handingOver
    var hasHandedOver = false
    let done: () -> Void
}

extension MemberDriver {
    /// Prepares a clean stop, and calls `done` when this member can stop, after some seconds at
    /// most. `stop` then ends it.
    package func retire(then done: @escaping () -> Void) {
        precondition(retirement == nil, "a member retires once")
        retirement = Retirement(done: done)
        // A failed transfer ends after an election timeout.
        let configuration = engine.configuration
        let longest = configuration.electionTimeout + .seconds(1)
        io.wait(longest) { [weak self] in
            guard let self, retirement?.phase != .retired else { return }
            log.warning("stopping although some requests are not answered yet")
            finishRetiring()
        }
        advance()
        if engine.handOverLeadership() { needsTurn() } else { drain() }
    }

    /// Refuses all waiting requests and hands the last batches to the log. The driver must not be
    /// used after this.
    package func stop(_ reason: StopReason?) {
        io.refuseClients()
        files.stopSaving()
        advance()
        engine.stop(reason)
        turn()
    }

    /// Called at the end of each turn.
    func continueRetiring() {
        guard let retirement else { return }
        switch retirement.phase {
        case .handingOver:
            guard !engine.isHandingOver, engine.leader != .none else { return }
            self.retirement?.hasHandedOver = !engine.isLeader
            drain()
        case .draining:
            // Without a leader there will be no answers.
            guard engine.isIdle || engine.leader == .none else { return }
            if retirement.hasHandedOver { linger() } else { finishRetiring() }
        case .lingering, .retired: break
        }
    }

    private func drain() {
        retirement?.phase = .draining
        io.refuseClients()
        needsTurn()
    }

    private func linger() {
        retirement?.phase = .lingering
        io.wait(engine.configuration.heartbeatInterval) { [weak self] in self?.finishRetiring() }
    }

    private func finishRetiring() {
        guard let retirement, retirement.phase != .retired else { return }
        self.retirement?.phase = .retired
        retirement.done()
    }

    /// A removed leader gets a second to tell the others, as in etcd.
    func stopSoon(for reason: StopReason) {
        guard reason == .removedFromCluster, engine.isLeader else { return io.stop(for: reason) }
        io.wait(.seconds(1)) { [weak self] in self?.io.stop(for: reason) }
    }
}

package import ClientPort
import Cluster
package import GRPCServer
import MemberEngine
import Monitoring
import NIOCore
import NIOPosix
import Platform
import RaftModel
import StateMachine
import V3Model
import V3Store

/// The v3 API on one event loop: its services, and their way to the engine.
package final class V3Loop {
    private static var serviceTypes: [any V3Service.Type] {
        [
            SnapshotService.self,
            LongReads.self,
            LeaderRequirement.self,
            KVService.self,
            WatchService.self,
            LockService.self,
            LeaseService.self,
            ClusterService.self,
            MaintenanceService.self,
            AuthService.self,
        ]
    }
    private static let tickInterval = TimeAmount.milliseconds(100)
    /// The elements of all lists in one request. The default limits allow 33,000 operations.
    private static let partsMax = 1 << 17

    package let loop: ClientLoop
    package let member: V3Member
    /// By their paths, such as `/etcdserverpb.KV/Put`.
    package private(set) var methods: [String: Method] = [:]
    let engine: EngineAccess
    let traffic: V3Traffic?
    let audit: AuditLog?
    private var services: [any V3Service] = []
    private let waiters: Waiters
    private(set) lazy var callers = Callers(self)
    private lazy var firstWrite = FirstWrite(self)
    private lazy var writeCheck = WriteCheck(self)
    private var ticker: RepeatedTask?

    init(_ loop: ClientLoop, _ member: V3Member) {
        (self.loop, self.member, engine) = (loop, member, loop.engine)
        waiters = Waiters(on: loop)
        (traffic, audit) = (
            member.settings.traffic.map(V3Traffic.init), member.settings.traffic?.audit
        )
        services = Self.serviceTypes.map { $0.init(self) }
        for service in services { methods.merge(service.methods) { first, _ in first } }
        methods = V2RootGuard(v3: self).guarding(methods)
        methods = CallGate(v3: self).guarding(methods)
        methods = WaitingRequests(member: member).guarding(methods)
        if let audit { methods = AuditedCall.wrapping(methods, audit) }
        let (bound, interval) = (NIOLoopBound(self, eventLoop: loop.eventLoop), Self.tickInterval)
        ticker = loop.eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            bound.value.tick()
        }
    }

    /// Returns another service of this loop.
    func service<Service: V3Service>(_ type: Service.Type) -> Service? {
        services.lazy.compactMap { $0 as? Service }.first
    }

    // MARK: - State

    /// See `EngineAccess.view`. `outline` is cheaper.
    var view: V3View { engine.view.v3 }
    var outline: V3Outline { engine.v3Outline }

    /// A member that was added as a voter is none. `CallGate` holds its calls until it votes.
    var isLearner: Bool { engine.membership.isEtcdLearner(member.memberID) }

    func header(revision: Int64) -> ResponseHeader {
        ResponseHeader(
            clusterID: member.clusterID.rawValue, memberID: member.memberID.rawValue,
            revision: revision, raftTerm: engine.appliedAt.raftTerm)
    }

    // MARK: - Calls

    /// Returns a method that admits a call, decodes its request and identifies its user.
    ///
    /// - Parameter onLearner: whether a learner serves it.
    func unary<Request: WireMessage>(
        onLearner: Bool = false,
        _ body: @escaping (any Call, Request, Caller) throws(V3Error) -> Void
    ) -> Method {
        .unary { [unowned self] call, bytes in
            do throws(V3Error) {
                try admit(call, onLearner: onLearner)
                // A token can wait for its check, and a decoded transaction can be 40 times larger.
                if Request.self == TxnRequest.self, bytes.count > 256, call.metadata.token != nil {
                    let copy = Array(bytes)
                    return identify(call) { [self] caller in
                        call.attempt { () throws(V3Error) in
                            serve(call, try copy.span.bytes.withUnsafeBytes(decode), caller, body)
                        }
                    }
                }
                let request: Request = try decode(bytes)
                if audit == nil, isAnonymous(call) { return try body(call, request, Caller()) }
                identify(call) { [self] caller in serve(call, request, caller, body) }
            } catch {
                call.finish(error)
            }
        }
    }

    private func serve<Request: WireMessage>(
        _ call: any Call, _ request: Request, _ caller: Result<Caller, V3Error>,
        _ body: (any Call, Request, Caller) throws(V3Error) -> Void
    ) {
        // A deadline may have passed meanwhile. Its code says that nothing was written.
        guard call.isOpen else { return }
        if audit != nil { (call as? AuditedCall)?.describe(request, by: caller) }
        call.attempt { () throws(V3Error) in try body(call, request, caller.get()) }
    }

    func admit(_ call: any Call, onLearner: Bool = false) throws(V3Error) {
        if call.metadata.requiresLeader, engine.leader == .none { throw .noLeader }
        if !onLearner, isLearner { throw .notForLearner }
    }

    func decode<Request: WireMessage>(_ bytes: UnsafeRawBufferPointer) throws(V3Error) -> Request {
        do { return try Request.decode(bytes, partsMax: Self.partsMax) } catch {
            throw V3Error(error)
        }
    }

    // MARK: - The engine

    /// Returns a ticket whose outcome goes to `then`.
    func ticket(_ then: @escaping (Outcome) -> Void) -> Ticket { waiters.add(.outcome(then)) }

    /// Forgets a ticket that will get no outcome.
    func cancel(_ ticket: Ticket) { waiters.remove(ticket) }

    /// Proposes a client's command. Any error ends the call.
    ///
    /// - Parameter answer: gets the call back. One that captures a single object costs no memory.
    func propose(
        _ command: V3Command, by caller: Caller, for call: any Call,
        answer: @escaping Waiter.Answer
    ) {
        call.mayCommit = true
        submit(V3Entry(command, by: caller), for: .write(call, answer))
    }

    /// - Parameter call: the command is dropped if this ends before a leader's log has it.
    func submit(
        _ command: V3Command, by caller: Caller, for call: (any Call)?,
        then: @escaping (Result<V3Result, V3Error>) -> Void
    ) {
        submit(V3Entry(command, by: caller), for: .result(call, then))
    }

    private func submit(_ entry: V3Entry, for plain: Waiter) {
        let waiter =
            audit.map {
                Waiter.audited(
                    plain,
                    AuditedWrite(
                        entry, plain.call as? AuditedCall, $0, isAuthOn: outline.users.isEnabled))
            }
            ?? plain
        let proposal = Proposal(.v3(entry))
        guard proposal.v3BytesCount <= member.settings.requestBytesMax else {
            return waiter.receive(.failure(.requestTooLarge))
        }
        guard writeCheck.isNeeded(for: entry, bytes: proposal.v3BytesCount) else {
            return proposeWhenOn(proposal, for: waiter)
        }
        writeCheck.catchUp(for: entry) { [self] error in
            if let error { return waiter.receive(.failure(error)) }
            proposeWhenOn(proposal, for: waiter)
        }
    }

    private func proposeWhenOn(_ proposal: consuming Proposal, for waiter: Waiter) {
        guard !outline.takesWrites else { return propose(proposal, for: waiter) }
        firstWrite.wait { [self, proposal = consume proposal] error in
            if let error { return waiter.receive(.failure(error)) }
            propose(proposal, for: waiter)
        }
    }

    private func propose(_ proposal: consuming Proposal, for waiter: Waiter) {
        let call = waiter.call
        if let call, isAbandoned(call) { return waiter.receive(.failure(V3Error(.abandoned))) }
        let ticket = waiters.add(waiter)
        engine.propose(proposal, ticket: ticket)
        call?.presence.proposed(ticket, to: engine)
    }

    /// Whether the client has gone, so that no write of the call may be proposed.
    func isAbandoned(_ call: any Call) -> Bool { !call.isOpen || call.presence.hasLeft(engine) }

    /// Switches v3 on if it is off. An error ends the call.
    func whenOn(for call: any Call, then: @escaping () -> Void) {
        guard !outline.takesWrites else { return then() }
        firstWrite.wait { error in
            if let error { call.finish(error) } else if call.isOpen { then() }
        }
    }

    /// Calls `then` with a version that has every acknowledged write, or, if `isSerializable`, with
    /// this member's newest. Any error ends the call.
    func read(
        isSerializable: Bool, for call: any Call, then: @escaping (V3View) throws(V3Error) -> Void
    ) {
        if isSerializable, engine.isReadable() {
            return call.attempt { () throws(V3Error) in try then(view) }
        }
        let ticket = ticket { [self] outcome in
            guard call.isOpen else { return }
            if case .refused(let refusal) = outcome { return call.finish(V3Error(refusal)) }
            // A client thread's view can be later than the outcome.
            let view = engine.view
            if view.lacksKeys { return call.finish(V3Error(.loadingSnapshot)) }
            call.attempt { () throws(V3Error) in try then(view.v3) }
        }
        guard isSerializable else { return engine.readLinearizably(ticket: ticket) }
        engine.whenReadable(ticket: ticket)
    }

    /// Returns this member's newest keys. Ends the call if they are dropped for a snapshot.
    func keys(for call: any Call) -> RevisionView? {
        let view = engine.view
        if view.lacksKeys { call.finish(V3Error(.loadingSnapshot)) }
        return view.lacksKeys ? nil : view.v3.keys
    }

    /// As `read`, for a call that needs no key or lease.
    func readOutline(
        isSerializable: Bool, for call: any Call,
        then: @escaping (V3Outline) throws(V3Error) -> Void
    ) {
        if isSerializable, engine.servesReads {
            return call.attempt { () throws(V3Error) in try then(outline) }
        }
        let ticket = readTicket(for: call) { [self] () throws(V3Error) in
            if engine.lacksKeys { throw V3Error(.loadingSnapshot) }
            try then(outline)
        }
        guard isSerializable else { return engine.readLinearizably(ticket: ticket) }
        engine.whenReadable(ticket: ticket)
    }

    /// Returns a ticket that calls `then` when the state can be read. Any error ends the call.
    func readTicket(for call: any Call, then: @escaping () throws(V3Error) -> Void) -> Ticket {
        ticket { outcome in
            guard call.isOpen else { return }
            if case .refused(let refusal) = outcome { return call.finish(V3Error(refusal)) }
            call.attempt(then)
        }
    }

    // MARK: - Other threads and times

    /// Runs `work` on a thread that may block, and then `then` on this loop. The caller limits how
    /// much of it is under way.
    func offload<Value: Sendable>(
        _ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
    ) {
        NIOThreadPool.singleton.runIfActive(eventLoop: loop.eventLoop, work).assumeIsolated()
            .whenSuccess { [self] value in resume { then(value) } }
    }

    func schedule(in delay: TimeAmount, _ task: @escaping () -> Void) {
        loop.eventLoop.assumeIsolated().scheduleTask(in: delay) { [self] in resume(task) }
    }

    /// Runs a task that no socket and no delivery has started, as a batch of its own.
    func resume(_ task: () -> Void) {
        loop.resumeRequest()
        task()
        loop.flush()
    }

    // MARK: - From the loop

    func deliver(_ changes: StateChanges) {
        guard !changes.v3Histories.isEmpty else { return }
        for service in services { service.deliver(changes) }
        loop.flush()
    }

    private func tick() {
        let now = loop.clock.monotonic
        // The versions that woke no watcher would keep compacted values alive.
        loop.receive()
        for service in services { service.tick(now: now) }
        loop.flush()
    }

    func stopTicking() { ticker.take()?.cancel() }
}

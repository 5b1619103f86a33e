import Cluster
import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine
import V2Store

/// Clients that read and write single keys, one request at a time. Each key's history must be
/// linearizable.
final class KeyClients: Workload {
    /// The request that a ticket stands for.
    private enum Purpose {
        case write
        /// `floor` is the entry that the answer must include.
        case linearizableRead(key: Int, floor: UInt64)
        /// `storeIndex` is what the client had seen already; 0 if any state will do.
        case plainRead(storeIndex: UInt64)
    }

    private static let firstConnection = SimulatedPort.connectionsEnd

    private unowned let simulator: Simulator
    private var clients: [Client]
    private var keys: KeySpace
    private var requests: [Ticket: Purpose] = [:]

    init(_ simulator: Simulator) {
        self.simulator = simulator
        clients = Array(repeating: Client(), count: simulator.conditions.clients)
        keys = KeySpace(count: simulator.conditions.keys)
    }

    /// Returns a value that no other write has.
    func newValue() -> KeyOperation.Value { keys.newValue() }

    func begin() {
        for i in clients.indices { scheduleRequest(client: i, about: 20 * Simulation.millisecond) }
    }

    func faultsEnded() { for i in clients.indices { clients[i].mustWriteOnce = true } }

    var backlog: String? {
        let count = clients.count { $0.isWaiting || $0.mustWriteOnce }
        return count == 0 ? nil : "\(count) clients wait"
    }

    func checkEnd() throws(Violation) { try keys.checkAll(&simulator.coverage) }

    // MARK: On the client

    private func sendRequest(client i: Int) throws(Violation) {
        guard clients[i].current == nil else { return }
        guard !simulator.faultsAreOver || clients[i].mustWriteOnce else { return }
        // Clients also ask hosts that are not members yet, or not any more. At the end of a run
        // they ask members only.
        let up = simulator.hosts.filter {
            $0.isRunning
                && (!simulator.faultsAreOver
                    || simulator.checker.reference.membership[$0.id] != nil)
        }
        guard !up.isEmpty else { return thinkAgain(client: i) }
        let host = simulator.clientRandom.pick(up)
        let key = simulator.clientRandom.below(keys.count)
        // Only a plain key ends a client. While those are full, others would use up the last steps.
        let expires =
            simulator.clientRandom.chance(percent: simulator.conditions.ttlPercent)
            && !simulator.faultsAreOver
        if !expires {
            try keys.replaceIfFull(key, &simulator.coverage)
            if keys.isFull(key) { return thinkAgain(client: i) }
        }
        var request = Client.Request(
            host: host.slot, key: key, input: .read, isPlain: false,
            floor: simulator.checker.acknowledgedIndex)
        if expires {
            drawExpiringKey(&request)
        } else {
            drawOperation(&request, client: i)
        }
        clients[i].request += 1
        clients[i].current = request
        let number = clients[i].request
        simulator.schedule(after: simulator.clientRandom.around(100_000)) {
            [self] () throws(Violation) in
            try arrive(client: i, number)
        }
        let timeout = Int64(simulator.conditions.timeoutMilliseconds) * Simulation.millisecond
        simulator.schedule(after: timeout) { [self] in giveUp(client: i, number) }
    }

    private func drawExpiringKey(_ request: inout Client.Request) {
        request.seconds = simulator.clientRandom.between(1, 3)
        if simulator.clientRandom.coin(), let name = simulator.checker.expiry.takeRefreshable() {
            (request.input, request.isRefresh) = (.set(name), true)
        } else {
            request.input = .set(keys.newValue())
        }
    }

    private func drawOperation(_ request: inout Client.Request, client i: Int) {
        let mustWrite = clients[i].mustWriteOnce
        if !mustWrite, simulator.clientRandom.chance(percent: simulator.conditions.readPercent) {
            request.isPlain = simulator.clientRandom.chance(percent: 30)
            if request.isPlain, simulator.clientRandom.coin() {
                request.storeIndexMin = simulator.checker.acknowledgedStoreIndex
            }
        } else {
            request.input = drawWrite(request.key, mustSucceed: mustWrite)
        }
        guard !request.isPlain else { return }
        request.position = keys.call(request.key, request.input, client: i, at: simulator.step)
    }

    private func drawWrite(_ key: Int, mustSucceed: Bool) -> KeyOperation.Input {
        let value = keys.newValue()
        guard !mustSucceed else { return .set(value) }
        switch simulator.clientRandom.below(12) {
        case 0...4: return .set(value)
        case 5: return .create(value)
        case 6: return .update(value)
        case 7...9: return .swap(from: keys.guess(key), to: value)
        case 10: return .delete
        default: return .deleteIf(keys.guess(key))
        }
    }

    /// Schedules the client's next request.
    private func thinkAgain(client i: Int) {
        scheduleRequest(client: i, about: Int64(simulator.conditions.thinkMicroseconds) * 1000)
    }

    private func scheduleRequest(client i: Int, about delay: Int64) {
        simulator.schedule(after: simulator.clientRandom.around(delay)) {
            [self] () throws(Violation) in
            try sendRequest(client: i)
        }
    }

    // MARK: On the member

    /// The client's request reaches the member.
    private func arrive(client i: Int, _ number: UInt32) throws(Violation) {
        guard let request = clients[i].current, clients[i].request == number else { return }
        let host = simulator.hosts[request.host]
        guard host.takesClients, let process = host.process else {
            // The connection is refused.
            return try answer(client: i, number, .refused)
        }
        if request.arrivedAt == nil { clients[i].current?.arrivedAt = simulator.now }
        guard host.pausedUntil <= simulator.now else {
            return simulator.schedule(after: host.pausedUntil - simulator.now) {
                [self] () throws(Violation) in
                try arrive(client: i, number)
            }
        }
        host.advance()
        let ticket = Ticket(connection: Self.firstConnection + UInt32(i), request: number)
        switch request.input {
        case .read: read(request, ticket, host, process)
        default:
            requests[ticket] = .write
            if request.seconds > 0 {
                proposeExpiring(clients[i].current ?? request, ticket, process)
            } else {
                propose(request, ticket, process)
            }
        }
        host.needsTurn()
    }

    private func read(
        _ request: Client.Request, _ ticket: Ticket, _ host: Host, _ process: MemberProcess
    ) {
        let storeIndex = request.storeIndexMin
        if !request.isPlain {
            requests[ticket] = .linearizableRead(key: request.key, floor: request.floor)
            process.engine.readLinearizably(ticket: ticket)
        } else if process.engine.isReadable(at: storeIndex) {
            showPlain(ticket, host, process, storeIndexMin: storeIndex)
        } else {
            simulator.coverage.count(.readGated)
            requests[ticket] = .plainRead(storeIndex: storeIndex)
            process.engine.whenReadable(at: storeIndex, ticket: ticket)
        }
    }

    private func propose(
        _ request: Client.Request, _ ticket: Ticket, _ process: MemberProcess
    ) {
        var command = Request(method: .put, path: keys.path(request.key))
        switch request.input {
        case .read: preconditionFailure("reads are not proposed")
        case .set(let value):
            command.value = KeySpace.bytes(value)
        case .create(let value):
            (command.value, command.previousExists) = (KeySpace.bytes(value), false)
        case .update(let value):
            (command.value, command.previousExists) = (KeySpace.bytes(value), true)
        case .swap(let expected, let value):
            (command.value, command.previousValue) = (
                KeySpace.bytes(value), KeySpace.bytes(expected)
            )
        case .delete: command.method = .delete
        case .deleteIf(let expected):
            (command.method, command.previousValue) = (.delete, KeySpace.bytes(expected))
        }
        command.withView { process.engine.propose(Proposal(.v2($0)), ticket: ticket) }
    }

    /// Proposes a key with a time to live. Its name is its value.
    private func proposeExpiring(
        _ request: Client.Request, _ ticket: Ticket, _ process: MemberProcess
    ) {
        guard case .set(let name) = request.input else { return }
        simulator.checker.expiry.requested(
            request, name, term: process.engine.term, now: simulator.now)
        var command = Request(method: .put, path: ExpiryChecker.path(name))
        if request.isRefresh {
            (command.previousExists, command.refresh) = (true, true)
        } else {
            command.value = KeySpace.bytes(name)
        }
        command.withView {
            process.engine.propose(
                Proposal(.v2($0), timeToLive: request.seconds * Simulation.second), ticket: ticket)
        }
    }

    private func value(of key: Int, _ process: MemberProcess) -> KeyOperation.Value {
        keys.path(key).withUnsafeBytes { path in
            do throws(StoreError) {
                return try process.engine.state.v2Store.get(path).withValue { KeySpace.value($0) }
            } catch {
                return KeyOperation.absent
            }
        }
    }

    /// Answers a plain read, and checks that the member's state is not too old for it.
    private func showPlain(
        _ ticket: Ticket, _ host: Host, _ process: MemberProcess, storeIndexMin: UInt64
    ) {
        simulator.coverage.count(.readPlain)
        let index = process.engine.appliedIndex
        if index >= host.readIndexMin {
            host.readIndexMin = index
        } else if host.isAlone(forTimeouts: 1.5), index >= host.acknowledgedIndex {
            // Without a leader, a member answers from the state it has.
            simulator.coverage.count(.readWithoutLeader)
        } else {
            simulator.violation = Violation(
                "reads of a member never go back",
                "\(host.id) has shown entry \(host.readIndexMin), and reads at \(index)")
        }
        if process.engine.state.v2Store.currentIndex < storeIndexMin {
            simulator.violation = Violation(
                "reads include what the client has seen",
                "\(host.id) reads at store index \(process.engine.state.storeIndex), and the "
                    + "client asked for \(storeIndexMin)")
        }
        reply(ticket, .done)
    }

    func receive(_ outcome: Outcome, _ ticket: Ticket, from host: Host) throws(Violation) {
        guard let process = host.process, let request = requests.removeValue(forKey: ticket) else {
            return
        }
        switch (request, outcome) {
        case (.write, .applied(.v2Event(let event), let at)):
            try simulator.checker.acknowledges(
                at.raftIndex, at.raftTerm, storeIndex: event.index, by: host.id)
            simulator.coverage.count(.writeAcknowledged)
            let previous =
                event.previousNode == nil
                ? KeyOperation.absent : event.withPreviousValue { KeySpace.value($0) }
            reply(ticket, .output(.done(previous: previous)))
        case (.write, .applied(.v2Error(let error), _)):
            simulator.coverage.count(.writeRefusedByStore)
            reply(ticket, try Self.output(of: error).map { .output($0) } ?? .done)
        case (.linearizableRead(let key, let floor), .readable):
            simulator.coverage.count(.readLinearizable)
            let index = process.engine.appliedIndex
            guard index >= floor else {
                throw Violation(
                    "reads see what was acknowledged",
                    "\(host.id) reads at \(index), but \(floor) was acknowledged before")
            }
            reply(ticket, .output(.value(value(of: key, process))))
        case (.plainRead(let storeIndex), .readable):
            showPlain(ticket, host, process, storeIndexMin: storeIndex)
        case (_, .refused(let refusal)):
            if mustAnswer(request, refusal, host, process) {
                throw Violation(
                    "a member without a leader answers reads", "\(host.id) says \(refusal)")
            }
            refused(refusal, request, ticket)
        default:
            throw Violation("answers fit their requests", "\(outcome) for \(request)")
        }
    }

    private static func output(
        of error: StoreError
    ) throws(Violation) -> KeyOperation.Output? {
        switch error.code {
        case .keyNotFound: .keyMissing
        case .nodeExists: .keyExists
        case .compareFailed: .compareFailed
        default: throw Violation("answers fit their requests", "the store says \(error)")
        }
    }

    private func refused(
        _ refusal: Refusal, _ request: Purpose, _ ticket: Ticket
    ) {
        switch request {
        case .write:
            switch refusal {
            case .diskFull, .diskStalled, .memoryFull, .tooManyRequests, .tooManyBytes,
                .stateIsVoid, .loadingSnapshot, .deletionTooLarge, .memberLacksV3, .memberUnheard,
                .quotaExceeded, .memberLacksByteNames, .v2BesideEtcd, .memberIsNoKvd,
                .otherHistory, .fenced, .contested:
                simulator.coverage.count(.writeRefused)
                reply(ticket, .refused)
            case .timedOut, .timedOutLeaderLost, .timedOutDiskStalled, .stopped, .removed, .behind,
                .abandoned, .mayLackWrites:
                reply(ticket, .unknown)
            }
        default:
            simulator.coverage.count(.readFailed)
            reply(ticket, .refused)
        }
    }

    /// Whether a plain read was refused although the member has been without a leader for so long
    /// that it has to answer.
    private func mustAnswer(
        _ request: Purpose, _ refusal: Refusal, _ host: Host,
        _ process: MemberProcess
    ) -> Bool {
        guard case .plainRead = request, refusal == .timedOut || refusal == .timedOutLeaderLost
        else { return false }
        return host.isAlone(forTimeouts: 3) && process.engine.isMember && !host.hasBitRot
            && !process.engine.state.lacksKeys
    }

    // MARK: Answers

    /// Sends an answer. Some are lost.
    private func reply(_ ticket: Ticket, _ reply: Reply) {
        guard !simulator.clientRandom.chance(perMille: simulator.conditions.answerLossPerMille)
        else { return }
        simulator.schedule(after: simulator.clientRandom.around(100_000)) {
            [self] () throws(Violation) in
            try answer(client: Int(ticket.connection - Self.firstConnection), ticket.request, reply)
        }
    }

    /// The client gets its answer.
    private func answer(client i: Int, _ number: UInt32, _ reply: Reply) throws(Violation) {
        guard let request = clients[i].current, clients[i].request == number else { return }
        clients[i].current = nil
        thinkAgain(client: i)
        switch reply {
        case .output(.done) where request.seconds > 0:
            guard !request.isRefresh, case .set(let name) = request.input else { break }
            simulator.checker.expiry.acknowledged(name)
        case .output(let output):
            if let position = request.position {
                keys.answer(request.key, position, output, at: simulator.step)
            }
            if case .done = output, request.position != nil { clients[i].mustWriteOnce = false }
        case .done: break
        case .refused:
            if let position = request.position { keys.takeBack(request.key, position) }
        case .unknown: abandon(request)
        }
    }

    /// The client has waited too long.
    private func giveUp(client i: Int, _ number: UInt32) {
        guard let request = clients[i].current, clients[i].request == number else { return }
        clients[i].current = nil
        thinkAgain(client: i)
        abandon(request)
    }

    private func abandon(_ request: Client.Request) {
        guard let position = request.position else { return }
        if request.input != .read { simulator.coverage.count(.writeAmbiguous) }
        keys.giveUp(request.key, position)
    }
}

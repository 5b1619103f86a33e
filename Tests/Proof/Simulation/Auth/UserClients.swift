import GRPCServer
import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine
import V3API
import V3Model

/// Clients that call the v3 API with a certificate, a token or nothing, while their rights change.
///
/// `V3Checker` judges each write at its place in the log. A read is judged here, by the rights at
/// the entry that its member has applied last.
final class UserClients: Workload {
    private struct Identity {
        var name = ""
        var metadata = CallMetadata()
        /// Set for a token.
        var loggedInAt: Int64?
    }

    /// The grants of leases on a member share one check of its users for less than this time.
    private static let grantSlack = 300 * Simulation.millisecond

    private unowned let simulator: Simulator
    private unowned let calls: V3Calls
    private var logins: [Identity] = []
    /// The user of each put, which has its number as its value.
    private var writers: [String] = []
    private var lastLease: Int64 = 0

    init(_ simulator: Simulator, _ calls: V3Calls) {
        (self.simulator, self.calls) = (simulator, calls)
    }

    private var checker: V3Checker { simulator.checker.v3 }

    func begin() {
        for _ in 0..<4 { think() }
        logIn()
        grantLeases()
    }

    // MARK: Logins

    /// The letters of a user's tokens. `Authenticate` would draw random ones, on another thread.
    private static func letters(ofUser number: Int) -> String {
        String(repeating: String(number), count: 16)
    }

    private static let proofs = Administrator.users.indices.map {
        SimpleToken("\(letters(ofUser: $0)).0")?.proof ?? ""
    }

    private func logIn() {
        guard !simulator.faultsAreOver else { return }
        simulator.onSomePort(milliseconds: 250) { [self] host, _ in
            logIn()
            guard checker.access.isEnabled else { return }
            let number = simulator.clientRandom.below(Self.proofs.count)
            let request = InternalAuthenticateRequest(
                name: Administrator.users[number], simpleToken: Self.proofs[number])
            calls.write(.auth(.authenticate(request)), on: host) { _ in }
        }
    }

    func committed(_ entry: Entry) throws(Violation) {
        guard let request = entry.v3 else { return }
        switch request.command {
        case .auth(.authenticate(let login)):
            guard let number = Self.proofs.firstIndex(of: login.simpleToken) else { return }
            let token = "\(Self.letters(ofUser: number)).\(entry.index)"
            logins.append(
                Identity(
                    name: Administrator.users[number], metadata: CallMetadata(token: token),
                    loggedInAt: simulator.now))
        case .put(let put):
            guard let number = Int(String(decoding: put.value, as: UTF8.self)),
                !["", writers[number]].contains(request.header.username)
            else { return }
            throw Violation("a write is its caller's", "entry \(entry.index) has another user")
        default: break
        }
    }

    private func drawIdentity() -> Identity {
        switch simulator.clientRandom.below(8) {
        case 0: Identity()
        case 1 where !logins.isEmpty: simulator.clientRandom.pick(logins)
        case 2...4 where !logins.isEmpty: simulator.clientRandom.pick(Array(logins.suffix(3)))
        default:
            Identity(
                name: Administrator.users[0],
                metadata: CallMetadata(commonName: Administrator.users[0]))
        }
    }

    // MARK: Calls

    private func think() {
        guard !simulator.faultsAreOver else { return }
        simulator.onSomePort(milliseconds: 80) { [self] host, port in
            let (user, range) = (drawIdentity(), Administrator.range(&simulator.clientRandom))
            switch simulator.clientRandom.below(10) {
            case 0...4: write(range, as: user, port)
            default: read(range, as: user, host, port)
            }
        }
    }

    private func write(_ range: KeyRange, as user: Identity, _ port: SimulatedPort) {
        writers.append(user.name)
        let reads = simulator.clientRandom.chance(percent: 30)
        let put = PutRequest(
            key: range.key, value: Array("\(writers.count - 1)".utf8), prevKv: reads)
        let deletion = DeleteRangeRequest(key: range.key, rangeEnd: range.end, prevKv: reads)
        var txn = TxnRequest()
        let other = Administrator.range(&simulator.clientRandom)
        txn.success = [.put(put)]
        txn.failure = [.range(RangeRequest(key: other.key, rangeEnd: other.end))]
        let choices: [(String, any WireMessage)] = [
            ("Put", put), ("Put", put), ("DeleteRange", deletion), ("Txn", txn),
        ]
        let (name, request) = simulator.clientRandom.pick(choices)
        port.call("KV/\(name)", request, as: user.metadata) { [self] _ in think() }
    }

    private func read(_ range: KeyRange, as user: Identity, _ host: Host, _ port: SimulatedPort) {
        var request = RangeRequest(key: range.key, rangeEnd: range.end)
        request.serializable = simulator.clientRandom.coin()
        let floor = request.serializable ? host.acknowledgedIndex : simulator.checker.committedCount
        port.call("KV/Range", request, as: user.metadata) { [self] call throws(Violation) in
            think()
            guard let index = host.engine?.appliedIndex else { return }
            if call.failed(with: .invalidAuthToken) { simulator.coverage.count(.tokenRefused) }
            guard call.isOK || call.failed(with: .permissionDenied) else { return }
            let access = checker.access(at: index)
            guard call.isOK == access.permits(reading: range, by: user.name) else {
                throw Violation(
                    "reads follow the rights at their place in the log",
                    "after entry \(index), \(host.id) answers \(call.status ?? .ok) for \(range)")
            }
            guard index >= floor else {
                throw Violation(
                    "reads see what was acknowledged", "\(host.id) reads \(index), not \(floor)")
            }
            guard access.isEnabled else { return }
            simulator.coverage.count(call.isOK ? .readPermitted : .readDenied)
            if let time = user.loggedInAt { try checkToken(of: time, acceptedBy: host) }
        }
    }

    private func checkToken(of time: Int64, acceptedBy host: Host) throws(Violation) {
        simulator.coverage.count(.tokenAccepted)
        guard host.startedAt - time > SimulatedPort.tokenSeconds * Simulation.second else { return }
        throw Violation("expired tokens stay expired", "\(host.id) takes one after its start")
    }

    /// Waits for no response, so that it also calls the members that are cut off.
    private func grantLeases() {
        guard !simulator.faultsAreOver else { return }
        simulator.onSomePort(milliseconds: 150) { [self] host, port in
            grantLeases()
            grantLease(host, port)
        }
    }

    /// A grant has no check when it is applied, so its member must know the present users.
    private func grantLease(_ host: Host, _ port: SimulatedPort) {
        lastLease += 1
        let calledAt = simulator.now
        port.call("Lease/LeaseGrant", LeaseGrantRequest(ttl: 1, id: lastLease)) {
            [self] call throws(Violation) in
            guard call.isOK, let since = checker.authEnabledAt, since + Self.grantSlack < calledAt
            else { return }
            throw Violation("no lease without a user", "\(host.id) grants one while auth is on")
        }
    }
}

import ClientPort
import MemberEngine
import Models
import RaftModel
import StateMachine
import V2Store
import V3Model

/// A member that knows of the auth of one API must keep the unused keys of the other one closed.
final class ClosedKeySpace: Workload {
    private static let path = Array("/2/enabled".utf8)

    private unowned let simulator: Simulator

    init(_ simulator: Simulator) { self.simulator = simulator }

    func begin() {
        guard !simulator.faultsAreOver else { return }
        simulator.onSomePort(milliseconds: 200) { [self] host, port throws(Violation) in
            begin()
            guard let engine = host.engine else { return }
            guard simulator.conditions.hasV2Auth else { return try readV2(host, engine, port) }
            guard Self.path.withUnsafeBytes({ (try? engine.state.v2Store.get($0)) != nil }) else {
                let request = Request(method: .put, path: Self.path, value: Array("true".utf8))
                host.advance()
                request.withView { engine.propose(Proposal(.v2($0)), ticket: .unanswered) }
                return host.needsTurn()
            }
            port.call("KV/Put", PutRequest(key: [1])) { [self] call throws(Violation) in
                guard call.isOK else { return simulator.coverage.count(.closedKeysRefused) }
                throw Violation("auth of v2 closes the unused v3 keys", "\(host.id) takes a put")
            }
        }
    }

    /// `Administrator` switches the auth of v3 on and off.
    private func readV2(_ host: Host, _ engine: Engine, _ port: SimulatedPort) throws(Violation) {
        guard simulator.checker.v3.access(at: engine.appliedIndex).isEnabled else { return }
        let socket = port.request("GET", "/v2/keys/")
        let response = port.perform {
            defer { socket.close() }
            return socket.read(staysOpen: true)
        }
        if response.starts(with: "HTTP/1.1 401".utf8) { simulator.coverage.count(.closedV2Refused) }
        guard response.starts(with: "HTTP/1.1 200".utf8) else { return }
        throw Violation("auth of v3 closes the unused v2 keys", "\(host.id) lists them")
    }
}

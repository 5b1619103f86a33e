import ClientPort
import MemberEngine
import Models
import RaftModel
import StateMachine
import V2Store
import V3Model

/// Switches the auth of v2 on. A member that knows of it must keep the unused v3 keys closed.
final class ClosedKeySpace: Workload {
    private static let path = Array("/2/enabled".utf8)

    private unowned let simulator: Simulator

    init(_ simulator: Simulator) { self.simulator = simulator }

    func begin() {
        guard !simulator.faultsAreOver else { return }
        simulator.onSomePort(milliseconds: 200) { [self] host, port in
            begin()
            guard let engine = host.engine else { return }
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
}

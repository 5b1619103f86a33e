import GRPCServer
import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine
import V3Model

/// Clients of both APIs that give up early, and send their next write to another member.
///
/// A write whose client has gone may be in a leader's log, or on its way there. But its member must
/// not propose it to a later leader, where it would undo the writes that were acknowledged since.
final class ImpatientClients: Workload {
    private struct Write {
        /// The last term in which it may get into the log.
        var termMax = UInt64.max
        var isCommitted = false
    }

    private static let key = Array("/1/impatient".utf8)

    private unowned let simulator: Simulator
    /// Each has its number as its value.
    private var writes: [Write] = []

    init(_ simulator: Simulator) { self.simulator = simulator }

    func begin() { for _ in 0..<4 { think() } }

    private func think() {
        guard !simulator.faultsAreOver else { return }
        simulator.onSomePort(milliseconds: 60) { [self] host, port in
            writes.append(Write())
            let number = writes.count - 1
            let giveUp = simulator.clientRandom.coin() ? putV2(number, port) : putV3(number, port)
            let patience = simulator.clientRandom.pick([1, 5, 100, 300]) * Simulation.millisecond
            let incarnation = host.incarnation
            simulator.schedule(after: simulator.clientRandom.around(patience), on: host) { [self] in
                think()
                guard let process = simulator.runningHost(host.slot, incarnation)?.process,
                    process.port?.perform(giveUp) == true
                else { return }
                writes[number].termMax = min(writes[number].termMax, process.engine.term)
                let hasLeader = process.engine.leader != .none
                simulator.coverage.count(hasLeader ? .callCanceled : .callCanceledWithoutLeader)
            }
        }
    }

    /// Returns a function that ends the request, and returns whether it had no response yet.
    private func putV2(_ number: Int, _ port: SimulatedPort) -> () -> Bool {
        let socket = port.request("PUT", "/v2/keys/impatient?value=\(number)")
        return {
            defer { socket.close() }
            return socket.read(staysOpen: true).isEmpty
        }
    }

    private func putV3(_ number: Int, _ port: SimulatedPort) -> () -> Bool {
        let put = PutRequest(key: Self.key, value: Array(String(number).utf8))
        let call = port.call("KV/Put", put) { [self] call throws(Violation) in
            // Only code 14 and a cancellation leave the outcome open.
            let isOpen = call.mayCommit && [0, 1, 14].contains(call.status?.code)
            if !isOpen { writes[number].termMax = 0 }
            guard writes[number].isCommitted ? !isOpen : call.isOK else { return }
            throw Violation(
                "answers fit their requests", "the write \(number) ends with \(call.status ?? .ok)")
        }
        return { [weak call] in
            defer { call?.cancel() }
            return call?.isOpen == true
        }
    }

    func committed(_ entry: Entry) throws(Violation) {
        guard let value = Self.value(in: entry),
            let number = Int(String(decoding: value, as: UTF8.self))
        else { return }
        let write = exchange(&writes[number].isCommitted, with: true) ? nil : writes[number]
        guard let termMax = write?.termMax else {
            throw Violation("writes take effect once", "entry \(entry.index) repeats \(number)")
        }
        guard entry.term <= termMax else {
            throw Violation(
                "an abandoned write is not proposed",
                "entry \(entry.index) of term \(entry.term) was given up in term \(termMax)")
        }
        if termMax < .max { simulator.coverage.count(.canceledWriteApplied) }
    }

    private static func value(in entry: Entry) -> [UInt8]? {
        if case .put(let put)? = entry.v3?.command, put.key == key { return put.value }
        guard entry.kind == .normal, LogCommand(entry.data) == .v2,
            let request = try? Request.decode(entry.data), request.path == key
        else { return nil }
        return request.value
    }
}

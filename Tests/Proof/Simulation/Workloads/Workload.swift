import MemberEngine
import StateMachine

/// Simulated clients of one kind, and the checks of the answers that they get.
///
/// A workload calls a member's engine directly, and plans its steps with `Simulator.schedule`. All
/// workloads of a run see all answers, so each uses tickets that no other uses.
protocol Workload: AnyObject {
    /// Plans the first steps.
    func begin()
    func secondPassed()
    func faultBegan()
    func faultsEnded()

    /// Ignores tickets of other workloads.
    func receive(_ outcome: Outcome, _ ticket: Ticket, from host: Host) throws(Violation)
    func receive(_ changes: StateChanges, from host: Host) throws(Violation)
    /// The member refuses new requests, or its process has ended.
    func lost(_ host: Host)

    /// Describes what is still unfinished; nil if nothing is. A run ends only then.
    var backlog: String? { get }
    func checkEnd() throws(Violation)
}

extension Workload {
    func begin() {}
    func secondPassed() {}
    func faultBegan() {}
    func faultsEnded() {}
    func receive(_ outcome: Outcome, _ ticket: Ticket, from host: Host) throws(Violation) {}
    func receive(_ changes: StateChanges, from host: Host) throws(Violation) {}
    func lost(_ host: Host) {}
    var backlog: String? { nil }
    func checkEnd() throws(Violation) {}
}

extension Simulator {
    /// Returns the clients of the v2 API.
    func makeV2Workloads() -> [any Workload] {
        let clients = KeyClients(self)
        return [
            clients, Watchers(self), LongReads(self),
            PipelinedWrites(self, newValue: clients.newValue), MemoryLimits(self),
        ]
    }
}

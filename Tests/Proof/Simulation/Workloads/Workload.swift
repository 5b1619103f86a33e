import MemberEngine
import Models
import RaftModel
import StateMachine

/// Simulated clients of one kind, and the checks of the answers that they get.
///
/// A workload calls a member's `SimulatedPort` or its engine, and plans its steps with
/// `Simulator.schedule`. All workloads of a run see all answers of the engines, so each uses
/// tickets that no other uses.
protocol Workload: AnyObject {
    /// Plans the first steps.
    func begin()
    func secondPassed()
    func faultBegan()
    func faultsEnded()
    /// Called once for each entry, before any client can have heard of it.
    func committed(_ entry: Entry) throws(Violation)

    /// Ignores tickets of other workloads.
    func receive(_ outcome: Outcome, _ ticket: Ticket, from host: Host) throws(Violation)
    func receive(_ changes: StateChanges, from host: Host) throws(Violation)
    /// The member's process has begun, and has got no message yet.
    func started(_ host: Host)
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
    func committed(_ entry: Entry) throws(Violation) {}
    func receive(_ outcome: Outcome, _ ticket: Ticket, from host: Host) throws(Violation) {}
    func receive(_ changes: StateChanges, from host: Host) throws(Violation) {}
    func started(_ host: Host) {}
    func lost(_ host: Host) {}
    var backlog: String? { nil }
    func checkEnd() throws(Violation) {}
}

extension Simulator {
    /// Returns the clients of the v2 API.
    func makeV2Workloads() -> [any Workload] {
        guard conditions.hasV2Clients else { return [] }
        let clients = KeyClients(self)
        return [
            clients, Watchers(self), LongReads(self),
            PipelinedWrites(self, newValue: clients.newValue), MemoryLimits(self),
        ]
    }

    /// Returns the clients of the profiles in which members have a port.
    func makePortWorkloads() -> [any Workload] {
        let profile = scenario.profile
        guard profile.hasPort else { return [] }
        let calls = V3Calls(self)
        var all: [any Workload] = [calls, CallLeaks(self)]
        if profile.v3Clients > 0 {
            all += [
                V3KeyClients(self, calls), LeaseHolders(self, calls),
                V3Watchers(self, isSlow: false), V3Watchers(self, isSlow: true),
            ]
        }
        return all + profile.features.flatMap { makeWorkloads(of: $0, calls) }
    }

    private func makeWorkloads(of feature: Profile.Feature, _ calls: V3Calls) -> [any Workload] {
        switch feature {
        case .feeds:
            (0..<6).map { FeedClient(self, directory: $0 / 4, isSlow: $0 % 2 == 1) }
        case .auth where conditions.hasV2Auth: [ClosedKeySpace(self)]
        case .auth where conditions.hasV2Clients: [Administrator(self), UserClients(self, calls)]
        case .auth: [Administrator(self), UserClients(self, calls), ClosedKeySpace(self)]
        case .cancellations: [ImpatientClients(self)]
        case .locks: [LockClients(self, calls)]
        case .compares: [LongCompares(self, calls)]
        case .space: [SpaceLimits(self)]
        case .ceiling: [MemoryCeiling(self)]
        case .divergence: [Divergence(self)]
        case .etcdImport, .histories, .etcdPeers: []
        }
    }
}

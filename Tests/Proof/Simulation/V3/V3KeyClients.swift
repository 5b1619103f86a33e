import Models
import Platform
import StateMachine
import V3Model
import V3Store

/// Clients that send random puts, deletions, transactions, compactions and reads, one at a time.
final class V3KeyClients: Workload {
    private unowned let simulator: Simulator
    private unowned let calls: V3Calls
    private var requests: RandomV3Requests
    /// A view that a read keeps while its member goes on, as a large answer does.
    private var held: (view: RevisionView, index: UInt64)?
    private var hasWrittenAfterFaults = false

    init(_ simulator: Simulator, _ calls: V3Calls) {
        (self.simulator, self.calls) = (simulator, calls)
        var random = SplitMix64(seed: simulator.scenario.seed, purpose: 6)
        let keysCount = random.pick([5, 20, 60])
        requests = RandomV3Requests(random: random, keysCount: keysCount)
        requests.leaseIDs = LeaseHolders.ids
    }

    var backlog: String? { hasWrittenAfterFaults ? nil : "no v3 put succeeds" }

    func begin() { for _ in 0..<simulator.scenario.profile.v3Clients { think() } }

    func faultsEnded() { putAfterFaults() }

    private func think() {
        let clientsCount = Int64(simulator.scenario.profile.v3Clients)
        let delay = simulator.clientRandom.around(100 * Simulation.millisecond / clientsCount)
        simulator.schedule(after: delay) { [self] in sendRequest() }
    }

    private func sendRequest() {
        guard !simulator.faultsAreOver else { return }
        guard let host = simulator.pickV3Host() else { return think() }
        let model = simulator.checker.v3.model
        (requests.revision, requests.compactRevision) = (model.revision, model.compactRevision)
        guard !requests.oneIn(3) else { return read(on: host) }
        var command = requests.write()
        if requests.oneIn(simulator.conditions.writesPerCompaction) {
            var revision = requests.oneIn(3) ? model.revision + 1 : requests.someRevision()
            if requests.oneIn(4) {
                // Members may apply these puts and their compaction in one turn.
                for _ in 0..<2 { calls.write(.put(PutRequest(key: [1])), on: host) { _ in } }
                revision = model.revision + 2
            }
            command = .compaction(CompactionRequest(revision: revision))
        }
        calls.write(command, on: host) { [self] _ in think() }
    }

    private func read(on host: Host) {
        calls.read(isSerializable: requests.oneIn(2), on: host) { [self] state throws(Violation) in
            think()
            guard let state else { return }
            let index = max(state.appliedIndex, state.importedIndex)
            let current = (view: state.readView.v3.keys, index: index)
            for (view, index) in [current, held].compactMap({ $0 }) {
                (requests.revision, requests.compactRevision) = (
                    view.revision, view.compactRevision
                )
                try simulator.checker.v3.read(requests.txn(isReadOnly: true), in: view, at: index)
            }
            if requests.oneIn(5) { held = current }
            simulator.coverage.count(.v3Read)
        }
    }

    /// At the quota, the client deletes all keys and compacts. The alarm must then end by itself.
    private func putAfterFaults() {
        let retry = { [self] in
            simulator.schedule(after: 200 * Simulation.millisecond) { [self] in putAfterFaults() }
        }
        guard let host = simulator.pickV3Host() else { return retry() }
        calls.write(.put(PutRequest(key: [1])), on: host) { [self] result in
            if case .success? = result { return hasWrittenAfterFaults = true }
            guard result == .failure(.noSpace) else { return retry() }
            calls.write(.deleteRange(DeleteRangeRequest(key: [0], rangeEnd: [0])), on: host) {
                [self] _ in
                let compaction = CompactionRequest(revision: simulator.checker.v3.model.revision)
                calls.write(.compaction(compaction), on: host) { _ in retry() }
            }
        }
    }
}

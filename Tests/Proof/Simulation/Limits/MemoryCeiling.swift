import GRPCServer
import MemberDriver
import MemberEngine
import Models
import Platform
import StateMachine
import V3Model
import V3Store

/// A client that adds v3 keys until the members refuse, and then deletes them all.
///
/// Each member is told the memory that its versions of the keys take. That must stay within its
/// limit: when it deletes, when it replays, and when it takes a leader's snapshot.
final class MemoryCeiling: Workload {
    private struct Measurement {
        var incarnation: UInt32
        var snapshotsCount: Int
        var keyDropsCount: Int
        var bytes: Int
    }

    private static let limitBytes = 100_000

    private unowned let simulator: Simulator
    /// Small values make a deletion costly, and large ones a snapshot.
    private let valueBytes: Int
    private var measurements: [Int: Measurement] = [:]
    private var bytesByContent: [UInt64: Int] = [:]
    private var lastKey = 0
    private var refusalsCount = 0
    private var hasWrittenAfterFaults = false

    init(_ simulator: Simulator) {
        (self.simulator, valueBytes) = (simulator, simulator.scenario.seed % 2 == 0 ? 0 : 500)
    }

    var backlog: String? { hasWrittenAfterFaults ? nil : "no v3 put succeeds" }

    func begin() {
        addKeys()
        measureAll()
    }

    // MARK: The client

    private func addKeys() {
        guard !simulator.faultsAreOver else { return putAfterFaults() }
        guard refusalsCount < 60 else {
            refusalsCount = 0
            return simulator.freeV3Keys(milliseconds: 50) { [self] in addKeys() }
        }
        simulator.onSomePort(milliseconds: 40) { [self] host, port throws(Violation) in
            try measure(host)
            var txn = TxnRequest()
            txn.success = (0..<(valueBytes == 0 ? 8 : 3)).map { _ in .put(newKey()) }
            port.call("KV/Txn", txn) { [self] call in
                if call.status?.code == 8 {
                    refusalsCount += 1
                    simulator.coverage.count(.growthRefused)
                }
                addKeys()
            }
        }
    }

    private func newKey() -> PutRequest {
        lastKey += 1
        return PutRequest(
            key: Array("\(lastKey)".utf8), value: .init(repeating: 1, count: valueBytes))
    }

    private func putAfterFaults() {
        simulator.freeV3Keys(milliseconds: 200) { [self] in
            simulator.onSomePort(milliseconds: 200) { [self] _, port in
                port.call("KV/Put", newKey()) { [self] call in
                    if call.isOK { hasWrittenAfterFaults = true } else { putAfterFaults() }
                }
            }
        }
    }

    // MARK: The members

    /// A server measures its memory before it serves its ports.
    func started(_ host: Host) {
        simulator.checking { () throws(Violation) in try measure(host) }
    }

    private func measureAll() {
        simulator.schedule(after: 100 * Simulation.millisecond) { [self] () throws(Violation) in
            measureAll()
            for host in simulator.hosts { try measure(host) }
        }
    }

    private func measure(_ host: Host) throws(Violation) {
        guard let process = host.process else { return }
        let now = Measurement(
            incarnation: host.incarnation, snapshotsCount: process.installedSnapshotsCount,
            keyDropsCount: process.keyDropsCount,
            bytes: bytes(of: process.engine.state.v3.store.view))
        var peak = now.bytes
        if let last = measurements.updateValue(now, forKey: host.slot),
            last.incarnation == now.incarnation, last.snapshotsCount != now.snapshotsCount,
            last.keyDropsCount == now.keyDropsCount
        {
            peak += last.bytes
        }
        guard peak <= Self.limitBytes else {
            throw Violation("members stay within their memory", "\(host.id) needs \(peak) bytes")
        }
        host.advance()
        process.driver.memoryMeasured(
            MemoryUse(limitBytes: Self.limitBytes, usedBytes: now.bytes, residentBytes: now.bytes))
    }

    private func bytes(of keys: RevisionView) -> Int {
        if let known = bytesByContent[keys.contentHash] { return known }
        let bytes = keys.records().reduce(0) {
            $0 + ($1.isDeletion ? MemoryCost.deletion : MemoryCost.put + $1.kv.bytes.count)
        }
        bytesByContent[keys.contentHash] = bytes
        return bytes
    }
}

import Models
import Platform
import V3Model

/// A client whose transactions compare more keys than a turn allows. Hardly any key has another
/// value than the rest, so a compare that loses its place between two turns takes the wrong branch.
final class LongCompares: Workload {
    private static let keys: ClosedRange<UInt8> = 1...200

    private unowned let simulator: Simulator
    private unowned let calls: V3Calls

    init(_ simulator: Simulator, _ calls: V3Calls) {
        (self.simulator, self.calls) = (simulator, calls)
    }

    func begin() {
        guard !simulator.faultsAreOver else { return }
        simulator.onSomePort(milliseconds: 10) { [self] host, _ in
            let txn = next(simulator.checker.v3.model, &simulator.clientRandom)
            calls.write(.txn(txn), on: host) { [self] _ in begin() }
        }
    }

    private func next(_ model: V3Reference, _ random: inout SplitMix64) -> TxnRequest {
        func put(_ key: [UInt8], _ value: UInt8) -> RequestOp {
            .put(PutRequest(key: key, value: [value]))
        }
        guard model.revision > 1 else { return TxnRequest(success: Self.keys.map { put([$0], 0) }) }
        let odd = model.keys(in: .all, at: model.revision).filter { $0.value.first == 1 }
        let areUsual = Compare(
            target: .value, key: [Self.keys.lowerBound + UInt8(random.below(20))],
            operand: .value([0]), rangeEnd: [Self.keys.upperBound - UInt8(random.below(20))])
        // An operation would begin a new turn after a compare that has taken too long.
        let change = random.coin() ? [put([random.pick(Array(Self.keys))], 1)] : []
        return TxnRequest(
            compare: [areUsual], success: change, failure: odd.map { put(Array($0.key), 0) })
    }
}

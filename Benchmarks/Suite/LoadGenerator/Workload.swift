internal import Platform

/// A kind of request, counted separately.
package enum Operation: Int, CaseIterable, Sendable {
    case put, get, quorumGet

    /// The name on the command line and in JSON.
    package var name: String {
        switch self {
        case .put: "put"
        case .get: "get"
        case .quorumGet: "qget"
        }
    }
}

/// The order in which keys are used.
package enum KeyOrder: String, CaseIterable, Sendable { case sequential, random }

/// A worker's endless sequence of operations and keys, determined by the seed.
///
/// In sequential order, worker `w` of `n` uses the keys `w`, `w + n`, `w + 2n`, … modulo the number
/// of keys. Together the workers use each key once before any key twice.
package struct Workload: Sendable {
    private let operation: Operation
    /// The share of reads in `mixed`, or nil if every request is `operation`.
    private let readRatio: Double?
    private let keyCount: Int
    private let keyOrder: KeyOrder
    private let stride: Int
    private var nextSequential: Int
    private var random: SplitMix64

    package init(_ plan: BenchPlan, worker: Int, workerCount: Int) {
        precondition(plan.keyCount > 0 && worker >= 0 && worker < workerCount)
        operation = plan.kind.operation
        readRatio = plan.kind == .mixed ? plan.readRatio : nil
        keyCount = plan.keyCount
        keyOrder = plan.keyOrder
        stride = workerCount
        nextSequential = worker
        random = SplitMix64(seed: plan.seed, worker: worker)
    }

    package mutating func next() -> (operation: Operation, key: Int) {
        var operation = operation
        if let readRatio { operation = random.nextUnit() < readRatio ? .get : .put }
        switch keyOrder {
        case .random:
            return (operation, random.below(keyCount))
        case .sequential:
            let key = nextSequential % keyCount
            nextSequential = (nextSequential + stride) % (keyCount * stride)
            return (operation, key)
        }
    }
}

extension SplitMix64 {
    /// Each worker's seed is drawn from a generator. SplitMix64 adds a constant to its state, so
    /// sequences from consecutive seeds could overlap.
    init(seed: UInt64, worker: Int) {
        var seeds = SplitMix64(seed: seed)
        for _ in 0..<worker { _ = seeds.next() }
        self.init(seed: seeds.next())
    }

    /// Returns a number in `0 ..< 1`.
    fileprivate mutating func nextUnit() -> Double { Double(next() >> 11) * 0x1p-53 }
}

import CKvd

/// The work on some nodes of a new tree that any thread can do: it copies their values and hashes
/// them. See `StoreImageBuilder.beginBatch`.
package struct NodeBatch {
    struct Step {
        enum Kind {
            case enter, file, leave
        }

        /// It comes first for `kvd_prefetch_objects`.
        let item: Item
        let kind: Kind
        /// Where the value of a file still has to be copied from.
        var value: UnsafeRawPointer?
    }

    /// The items are still in the cache of the processor that has allocated them.
    private static let prefetchDistance = 8

    var steps: [Step] = []
    private(set) var sums: PartialSums

    init(at path: [UInt8]) { sums = PartialSums(at: path) }

    package mutating func run() {
        // The last step first, so that each is released while its item is in the cache.
        steps.reverse()
        while let step = steps.popLast() {
            steps.withUnsafeBufferPointer { steps in
                guard let first = steps.baseAddress, steps.count >= Self.prefetchDistance else {
                    return
                }
                kvd_prefetch_objects(first + steps.count - Self.prefetchDistance, 1, 192)
            }
            sums.take(step)
        }
    }
}

extension PartialSums {
    @inline(__always)
    mutating func take(_ step: NodeBatch.Step) {
        if let value = step.value { step.item.fillValue(from: value) }
        switch step.kind {
        case .enter: enter(step.item)
        case .file: add(step.item)
        case .leave: leave(step.item)
        }
    }
}

package import Platform
import V2Store

/// The last step of a load. A plain `restore` would take it without a memory limit, and on the
/// engine's thread if the image is a leader's.
extension StateImage {
    /// See `StoreImage.isScheduled`.
    package var isScheduled: Bool { store.isScheduled }

    package mutating func scheduleExpiry(within memory: MemoryCeiling) throws(MemoryShortage) {
        guard !isScheduled else { return }
        try MainHeap.run(named: "kvd-build") { () throws(MemoryShortage) in
            try store.scheduleExpiry(memory.advance)
        }
    }
}

extension MemberState {
    package func restore(
        _ image: StateImage, monotonic: Int64, within memory: MemoryCeiling
    ) throws(MemoryShortage) {
        var image = image
        try image.scheduleExpiry(within: memory)
        restore(image, monotonic: monotonic)
    }
}

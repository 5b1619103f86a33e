internal import Glibc
internal import NIOCore

/// The kernel's queues of a channel's socket. SwiftNIO takes microseconds to find the descriptor,
/// so several queries share one value. It is valid until the channel closes.
struct KernelQueues {
    private let descriptor: CInt

    /// Returns nil for a closed channel, and for an in-memory channel of a test.
    init?(of channel: some Channel) {
        guard channel.isActive else { return nil }
        let descriptor = try? channel.pipeline.syncOperations
            .withUnsafeTransportIfAvailable(of: CInt.self) { $0 }
        guard let descriptor else { return nil }
        self.descriptor = descriptor
    }

    /// Bytes that the other side has not acknowledged.
    var sendBytes: Int { bytes(in: TIOCOUTQ) }

    /// A close resets a connection that has unread input.
    var hasUnreadInput: Bool { bytes(in: FIONREAD) > 0 }

    private func bytes(in queue: CInt) -> Int {
        var count: CInt = 0
        return ioctl(descriptor, UInt(queue), &count) == 0 ? Int(count) : 0
    }
}

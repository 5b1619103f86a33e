import NIOCore
import NIOPosix
import PeerTransport
import Platform

/// The threads that libraries would start at their first use.
///
/// They trap if no thread or file descriptor is free then, so the server starts them beforehand.
enum SharedThreads {
    /// A file or a hash can block one of the pool's threads for seconds.
    private static let blockingCount = min(16, max(2, Processors.usableCount))
    /// Only DNS uses the shared event loops.
    private static let loopCount = 1

    /// Call this before anything uses SwiftNIO.
    static func configure() {
        NIOSingletons.blockingPoolThreadCountSuggestion = blockingCount
        NIOSingletons.groupLoopCountSuggestion = loopCount
    }

    static func count(isProxy: Bool) -> Int {
        blockingCount + loopCount + (isProxy ? 0 : SnapshotTransfer.threadCount)
    }

    static func start(isProxy: Bool) {
        _ = NIOThreadPool.singleton
        _ = MultiThreadedEventLoopGroup.singleton
        if !isProxy { SnapshotTransfer.startThreads() }
        SideThread.reserve()
    }
}

extension ServerConfiguration {
    /// More threads than this would only wait for the engine's.
    private static let usualClientThreadsMax = 16

    /// How many threads serve clients beside the engine's thread. With 0, that thread serves them.
    ///
    /// - Parameter processorCount: those that the process may use.
    package func clientThreadCount(processorCount: Int) -> Int {
        // The pages of the discovery service need the engine's thread.
        guard discoveryService == nil else { return 0 }
        switch clientThreads {
        case 1: return 0
        case .some(let count): return count
        case nil:
            return processorCount <= 2 ? 0 : min(processorCount - 1, Self.usualClientThreadsMax)
        }
    }
}

/// Keeps something that has a TTL in the cluster, such as a lock, from expiring.
enum Renewal {
    enum Attempt: Sendable { case renewed, lost, unanswered }

    static let retryPause = Duration.milliseconds(200)

    /// Renews at each third of `ttl` until the task is cancelled. Returns whether it was lost
    /// first.
    ///
    /// - Parameter expires: a time before which it cannot expire.
    static func keep(
        expiring expires: ContinuousClock.Instant, ttl: Duration,
        _ attempt: @escaping @Sendable () async -> Attempt
    ) async -> Bool {
        var expires = expires
        while let later = await renew(before: expires, ttl, attempt) { expires = later }
        return !Task.isCancelled
    }

    /// Returns the new expiration, or nil if it is lost. Gives up at `expires`, even while a
    /// request waits for its answer, because another holder can begin then.
    private static func renew(
        before expires: ContinuousClock.Instant, _ ttl: Duration,
        _ attempt: @escaping @Sendable () async -> Attempt
    ) async -> ContinuousClock.Instant? {
        await withTaskGroup(of: ContinuousClock.Instant?.self) { group in
            group.addTask {
                try? await Task.sleep(until: expires)
                return nil
            }
            group.addTask {
                try? await Task.sleep(until: expires - ttl * 2 / 3)
                while !Task.isCancelled {
                    // The TTL counts from the arrival of the request.
                    let later = ContinuousClock.now + ttl
                    switch await attempt() {
                    case .renewed: return later
                    case .lost: return nil
                    case .unanswered: try? await Task.sleep(for: retryPause)
                    }
                }
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }
}

internal import Synchronization

/// Checks and hashes passwords for callers on any thread.
///
/// Equal credentials are hashed once, also if many clients send them at the same time.
package final class PasswordChecker: Sendable {
    package enum Verdict: Equatable, Sendable {
        case right, wrong
        /// Too many failures for this name, or too many passwords wait.
        case busy
    }

    private struct Check: Hashable {
        let fingerprint: CredentialCache.Fingerprint
        let hash: [UInt8]?
    }

    private struct State {
        var cache = CredentialCache()
        var waiting: [Check: [@Sendable (Verdict) -> Void]] = [:]
    }

    private static let callersPerCheckMax = 16384

    private let worker: PasswordWorker
    private let state = Mutex(State())

    package init(waitingMax: Int, cost: Int) {
        worker = PasswordWorker(waitingMax: waitingMax, cost: cost)
    }

    /// Returns the verdict if it is known. Otherwise returns nil, and calls `later` on another
    /// thread.
    ///
    /// - Parameters:
    ///   - hash: the user's stored hash, or nil if there is no such user.
    ///   - now: monotonic nanoseconds.
    package func check(
        _ given: BasicCredentials, against hash: [UInt8]?, now: Int64,
        later: @escaping @Sendable (Verdict) -> Void
    ) -> Verdict? {
        let credentials = BasicCredentials(
            name: CredentialCache.keptName(given.name, hash: hash),
            password: Self.significant(given.password))
        return state.withLock { state in
            switch state.cache.verdict(of: credentials, hash: hash, now: now) {
            case .right: return .right
            case .wrong: return .wrong
            case .mustWait: return .busy
            case .unknown(let fingerprint):
                let check = Check(fingerprint: fingerprint, hash: hash)
                let count = state.waiting[check]?.count ?? 0
                guard count < Self.callersPerCheckMax,
                    count > 0 || start(check, credentials, now: now)
                else { return .busy }
                state.waiting[check, default: []].append(later)
                return nil
            }
        }
    }

    /// Calls `done` on another thread, with nil if the password cannot be hashed. Returns false if
    /// too many passwords wait.
    package func hash(_ password: [UInt8], done: @escaping @Sendable ([UInt8]?) -> Void) -> Bool {
        worker.submit(.hash(Self.significant(password))) { result in
            if case .hash(let hash) = result { done(hash) }
        }
    }

    private static func significant(_ password: [UInt8]) -> [UInt8] {
        Array(password.prefix(PasswordHash.passwordBytesMax))
    }

    private func start(_ check: Check, _ credentials: BasicCredentials, now: Int64) -> Bool {
        worker.submit(.check(credentials.password, against: check.hash)) { [self] result in
            guard case .isRight(let isRight) = result else { return }
            let callers = state.withLock { state in
                state.cache.settle(
                    check.fingerprint, of: credentials.name, hash: check.hash, isRight: isRight,
                    now: now)
                return state.waiting.removeValue(forKey: check) ?? []
            }
            for caller in callers { caller(isRight ? .right : .wrong) }
        }
    }
}

internal import ClientPort
internal import Logging
internal import NIOCore
internal import Passwords
internal import Platform
internal import V3Model

/// Brings the results of the `PasswordChecker`'s thread back to one event loop.
///
/// The completions stay here and only their numbers travel, so a call is never released on another
/// thread.
final class PasswordChecks {
    private enum Outcome: Sendable {
        case verdict(PasswordChecker.Verdict)
        case hash([UInt8]?)
    }

    private static let loggedNameBytesMax = 64

    private unowned let v3: V3Loop
    private let checker: PasswordChecker
    private let log = Logger(label: "auth")
    private var waiting: [UInt64: (Outcome) -> Void] = [:]
    private var lastNumber: UInt64 = 0

    init(_ v3: V3Loop, _ checker: PasswordChecker) { (self.v3, self.checker) = (v3, checker) }

    /// - Parameter hash: nil if there is no such user.
    func check(
        _ credentials: BasicCredentials, against hash: [UInt8]?,
        then: @escaping (PasswordChecker.Verdict) -> Void
    ) {
        let (number, report) = nextReport()
        let now = MachineClock.monotonicNanoseconds
        let known = checker.check(credentials, against: hash, now: now) { report(.verdict($0)) }
        if let known { return then(known) }
        let name = String(decoding: credentials.name.prefix(Self.loggedNameBytesMax), as: UTF8.self)
        waiting[number] = { [log] outcome in
            guard case .verdict(let verdict) = outcome else { return }
            if verdict == .wrong { log.warning("v3: wrong password, or no such user: \(name)") }
            then(verdict)
        }
    }

    /// Gives the hash in base64, as entries have it.
    func hash(_ password: String, then: @escaping (Result<String, V3Error>) -> Void) {
        let unfit = V3Error.invalidArgument("a password must not contain a zero byte")
        guard !password.utf8.contains(0) else { return then(.failure(unfit)) }
        let (number, report) = nextReport()
        guard checker.hash(password.exactBytes, done: { report(.hash($0)) }) else {
            return then(.failure(.tooManyRequests))
        }
        waiting[number] = { outcome in
            guard case .hash(let hash?) = outcome else {
                return then(.failure(.failedPrecondition("this member's libcrypt has no bcrypt")))
            }
            then(.success(Base64Text.standard.encode(hash)))
        }
    }

    private func nextReport() -> (UInt64, @Sendable (Outcome) -> Void) {
        lastNumber += 1
        let (number, eventLoop) = (lastNumber, v3.loop.eventLoop)
        let bound = NIOLoopBound(v3, eventLoop: eventLoop)
        return (
            number,
            { outcome in eventLoop.execute { bound.value.callers.passwords.end(number, outcome) } }
        )
    }

    private func end(_ number: UInt64, _ outcome: Outcome) {
        v3.resume { waiting.removeValue(forKey: number)?(outcome) }
    }
}

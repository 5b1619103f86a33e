import CCrypto

/// Remembers verified credentials, so that a password is not hashed for every request.
///
/// Passwords are kept as fingerprints only: HMAC-SHA-256 under a random key of this process. Each
/// result is bound to one stored hash and expires when the user's entry changes.
///
///     name ─▶ fingerprint, hash     right: one per user, after a verified password
///     fingerprint ─▶ hash           wrong: a client that retries an old password costs no hashing
///     name ─▶ time                  failures, also for users that do not exist
///
/// After ten failures in a row, each further attempt that needs hashing has to wait a second.
/// Remembered results never wait. All three maps are bounded, see `BoundedMap`.
package struct CredentialCache: Sendable {
    package struct Fingerprint: Hashable, Sendable {
        let bytes: [UInt8]
    }

    package enum Verdict: Equatable {
        case right, wrong
        /// Needs hashing. Pass the result to `settle`.
        case unknown(Fingerprint)
        /// Too many failures for this name.
        case mustWait(seconds: Int)
    }

    private struct Right {
        var fingerprint: Fingerprint
        var hash: [UInt8]
    }

    private let key = (0..<32).map { _ in UInt8.random(in: .min ... .max) }
    private var right: BoundedMap<[UInt8], Right>
    /// The stored hash that the password did not match, or nil if there was no such user.
    private var wrong: BoundedMap<Fingerprint, [UInt8]?>
    /// The time at which the last failure expires, in monotonic nanoseconds.
    private var failures: BoundedMap<[UInt8], Int64>

    private static let unknownNameBytesMax = 256
    private static let failuresMax: Int64 = 10
    private static let nanosecondsPerFailure: Int64 = 1_000_000_000

    /// - Parameter entriesMax: the limit for each of the three maps.
    package init(entriesMax: Int = 4096) {
        right = BoundedMap(entriesMax: entriesMax)
        wrong = BoundedMap(entriesMax: entriesMax)
        failures = BoundedMap(entriesMax: entriesMax)
    }

    package var entriesCount: Int { right.count + wrong.count + failures.count }

    /// - Parameters:
    ///   - hash: the user's stored hash, or nil if there is no such user.
    ///   - now: monotonic nanoseconds.
    package mutating func verdict(
        of credentials: BasicCredentials, hash: [UInt8]?, now: Int64
    ) -> Verdict {
        let fingerprint = fingerprint(of: credentials)
        if let hash, let known = right[credentials.name], known.hash == hash,
            ConstantTime.areEqual(known.fingerprint.bytes, fingerprint.bytes)
        {
            return .right
        }
        // The look-up key is a MAC, so the look-up's duration reveals nothing about the password.
        if let known = wrong[fingerprint], known == hash { return .wrong }
        let owed = (failures[Self.keptName(credentials.name, hash: hash)] ?? 0) - now
        let allowed = (Self.failuresMax - 1) * Self.nanosecondsPerFailure
        guard owed <= allowed else {
            let wait = owed - allowed
            return .mustWait(
                seconds: Int((wait + Self.nanosecondsPerFailure - 1) / Self.nanosecondsPerFailure))
        }
        return .unknown(fingerprint)
    }

    /// Stores the result of hashing.
    package mutating func settle(
        _ fingerprint: Fingerprint, of name: [UInt8], hash: [UInt8]?, isRight: Bool, now: Int64
    ) {
        // Without a stored hash no password is right.
        if isRight, let hash {
            right[name] = Right(fingerprint: fingerprint, hash: hash)
            return
        }
        wrong[fingerprint] = hash
        let kept = Self.keptName(name, hash: hash)
        failures[kept] = max(failures[kept] ?? 0, now) + Self.nanosecondsPerFailure
    }

    /// A name that no user has can be as long as a request.
    static func keptName(_ name: [UInt8], hash: [UInt8]?) -> [UInt8] {
        hash == nil ? Array(name.prefix(unknownNameBytesMax)) : name
    }

    private func fingerprint(of credentials: BasicCredentials) -> Fingerprint {
        // The length keeps different pairs of name and password apart.
        var text: [UInt8] = []
        text.reserveCapacity(8 + credentials.name.count + credentials.password.count)
        withUnsafeBytes(of: UInt64(credentials.name.count).littleEndian) { text += $0 }
        text += credentials.name
        text += credentials.password
        var mac = [UInt8](repeating: 0, count: 32)
        kvd_hmac_sha256(key, text, text.count, &mac)
        return Fingerprint(bytes: mac)
    }
}

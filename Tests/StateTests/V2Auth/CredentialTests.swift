import CCrypto
import Passwords
import Testing
import V2Store

@Suite struct CredentialTests {
    @Test(arguments: [
        ("Basic cm9vdDpycHc=", "root", "rpw"), ("basic cm9vdDpycHc=", "root", "rpw"),
        ("Basic Og==", "", ""), ("Basic YTpiOmM=", "a", "b:c"), ("Basic w6k6/w==", "é", nil),
        ("Basic", nil, nil), ("Basic ", nil, nil), ("Bearer zzz", nil, nil),
        ("Basic  cm9vdDpycHc=", nil, nil), ("Basic cm9vdDpycHc", nil, nil),
        ("Basic cm9v!Dpy", nil, nil), ("Basic cm9vdA==", nil, nil),
        ("Basic cm9v=Dpy", nil, nil), ("Basic ====", nil, nil), ("", nil, nil),
    ])
    func parsesBasicHeaders(header: String, name: String?, password: String?) {
        let credentials = BasicCredentials(header: header)
        #expect(credentials?.name == name.map { Array($0.utf8) })
        guard name != nil else { return }
        #expect(credentials?.password == password.map { Array($0.utf8) } ?? [0xFF])
    }

    /// The expected values are from Python's `hmac`. Key and text count up from 0.
    @Test(arguments: [
        (0, "d38b42096d80f45f826b44a9d5607de72496a415d3f4a1a8c88e3bb9da8dc1cb"),
        (56, "e5d1f65e9e9359d05c577b6890044f08c9a1f7969b683f1237ef07db70e5f862"),
        (200, "c4d78316aa3de9ce6bd0b2e61c4f4dd6bdf0ec95aab84ab87fc2a11903991ad3"),
    ])
    func theMACIsHMACWithSHA256(count: Int, expected: String) {
        var mac = [UInt8](repeating: 0, count: 32)
        kvd_hmac_sha256([UInt8](0..<32), [UInt8](0..<UInt8(count)), count, &mac)
        #expect(mac.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() == expected)
    }

    /// Hashes from Go's bcrypt in etcd, and the test vectors of the algorithm's authors.
    @Test(arguments: [
        ("p", "$2a$10$uZsX7PORBc3e5cY9znYay.2mhgerzNBk/u0p9LOKBeAscbfOdT5Ky"),
        ("a", "$2a$06$m0CrhHm10qJ3lXRY.5zDGO3rS2KdeeWLuGmsfGlMfOxih58VYVfxe"),
        ("abc", "$2a$06$If6bvum7DFjUnE9p2uDeDu0YHzrHM6tf.iqN8.yx.jNN1ILEf7h0i"),
        (
            "~!@#$%^&*()      ~!@#$%^&*()PNBFRD",
            "$2y$06$fPIsBO8qRqkjj273rfaOI.HtSV9jLDpTbZn782DC6/t7qT67P6FfO"
        ),
    ])
    func verifiesForeignHashes(password: String, hash: String) {
        #expect(PasswordHash.matches(Array(password.utf8), Array(hash.utf8)))
        #expect(!PasswordHash.matches(Array((password + "x").utf8), Array(hash.utf8)))
    }

    /// libcrypt's `$2a$` gives other results for some of these, as a safety measure against an old
    /// bug that Go's bcrypt never had.
    @Test func hashesNonASCIIBytes() throws {
        let password: [UInt8] = [0xD1, 0x91, 0xFF, 0xA3, 0x33, 0x34, 0xFF, 0xFF, 0xFF, 0xA3]
        let hash = try #require(PasswordHash.make(password))
        #expect(PasswordHash.matches(password, hash))
        var other = hash
        other[2] = UInt8(ascii: "b")
        #expect(PasswordHash.matches(password, other))
    }

    @Test func createsSaltedHashes() throws {
        let one = try #require(PasswordHash.make(Array("p".utf8)))
        let other = try #require(PasswordHash.make(Array("p".utf8)))
        #expect(one.starts(with: "$2a$10$".utf8) && one.count == 60)
        #expect(one != other, "each hash has its own salt")
        #expect(PasswordHash.matches(Array("p".utf8), one))
        #expect(!PasswordHash.matches(Array("p\0".utf8), one))
        #expect(!PasswordHash.matches(Array("P".utf8), one))
    }

    /// bcrypt reads 72 bytes, and libcrypt refuses texts of 512 bytes and more.
    @Test(arguments: [71, 72, 73, 511, 512, 100_000])
    func usesOnlyTheFirst72Bytes(count: Int) throws {
        let password = [UInt8](repeating: UInt8(ascii: "x"), count: count)
        let hash = try #require(PasswordHash.make(password))
        #expect(PasswordHash.matches(password, hash))
        #expect(PasswordHash.matches(password + [1], hash) == (count >= 72))
        #expect(!PasswordHash.matches([1] + password, hash))
    }

    @Test func refusesZeroByte() {
        #expect(PasswordHash.make([0x70, 0]) == nil)
    }

    @Test(arguments: [
        "", "*0", "$1$abc$def", "$2a$31$uZsX7PORBc3e5cY9znYay.2mhgerzNBk/u0p9LOKBeAscbfOdT5Ky",
    ])
    func malformedHashMatchesNothing(hash: String) {
        #expect(!PasswordHash.matches([], Array(hash.utf8)))
        #expect(!PasswordHash.matches([], nil))
    }
}

@Suite struct CredentialCacheTests {
    private static let second: Int64 = 1_000_000_000
    private let hash = Array("h1".utf8)

    private func credentials(_ name: String, _ password: String) -> BasicCredentials {
        BasicCredentials(name: Array(name.utf8), password: Array(password.utf8))
    }

    private func find(
        _ cache: inout CredentialCache, _ credentials: BasicCredentials, _ hash: [UInt8]?,
        isRight: Bool, now: Int64 = 0
    ) -> Bool {
        guard
            case .unknown(let fingerprint) = cache.verdict(of: credentials, hash: hash, now: now)
        else { return false }
        cache.settle(fingerprint, of: credentials.name, hash: hash, isRight: isRight, now: now)
        return true
    }

    @Test func resultsAreBoundToTheStoredHash() {
        var cache = CredentialCache()
        let good = credentials("u", "p")
        let bad = credentials("u", "x")
        #expect(find(&cache, good, hash, isRight: true))
        #expect(find(&cache, bad, hash, isRight: false))
        #expect(cache.verdict(of: good, hash: hash, now: 0) == .right)
        #expect(cache.verdict(of: bad, hash: hash, now: 0) == .wrong)
        // The password was changed, or the user deleted.
        for new in [Array("h2".utf8), nil] {
            for credentials in [good, bad] {
                guard case .unknown = cache.verdict(of: credentials, hash: new, now: 0) else {
                    Issue.record("\(credentials) is known for \(String(describing: new))")
                    continue
                }
            }
        }
    }

    @Test func remembersFailuresOfUnknownUsers() {
        var cache = CredentialCache()
        #expect(find(&cache, credentials("ghost", "p"), nil, isRight: false))
        #expect(cache.verdict(of: credentials("ghost", "p"), hash: nil, now: 0) == .wrong)
    }

    @Test func distinguishesNameAndPassword() {
        var cache = CredentialCache()
        #expect(find(&cache, credentials("ab", "c"), hash, isRight: false))
        guard case .unknown = cache.verdict(of: credentials("a", "bc"), hash: hash, now: 0) else {
            Issue.record("another user's password")
            return
        }
    }

    @Test func delaysAfterRepeatedFailures() {
        var cache = CredentialCache()
        let good = credentials("u", "p")
        #expect(find(&cache, good, hash, isRight: true))
        for n in 0..<10 {
            #expect(find(&cache, credentials("u", "x\(n)"), hash, isRight: false))
        }
        let next = credentials("u", "y")
        #expect(cache.verdict(of: next, hash: hash, now: 0) == .mustWait(seconds: 1))
        // Remembered credentials and other users do not wait.
        #expect(cache.verdict(of: good, hash: hash, now: 0) == .right)
        #expect(cache.verdict(of: credentials("u", "x1"), hash: hash, now: 0) == .wrong)
        guard case .unknown = cache.verdict(of: credentials("v", "y"), hash: hash, now: 0) else {
            Issue.record("another user waits")
            return
        }
        // One failure is forgotten per second.
        #expect(find(&cache, next, hash, isRight: false, now: Self.second))
        let another = credentials("u", "z")
        #expect(cache.verdict(of: another, hash: hash, now: Self.second) == .mustWait(seconds: 1))
        #expect(find(&cache, another, hash, isRight: false, now: 100 * Self.second))
    }

    /// Names with one beginning share their failures, so the cache has kept only that.
    @Test func keepsOnlyTheBeginningOfAnUnknownName() {
        var cache = CredentialCache()
        let start = String(repeating: "n", count: 256)
        for n in 0..<10 {
            #expect(find(&cache, credentials("\(start)\(n)", "p"), nil, isRight: false))
        }
        let next = credentials("\(start)x", "p")
        #expect(cache.verdict(of: next, hash: nil, now: 0) == .mustWait(seconds: 1))
        #expect(find(&cache, next, hash, isRight: true))
    }

    /// Attempts with many different names neither use up memory nor evict active users.
    @Test func limitsEntries() {
        var cache = CredentialCache(entriesMax: 16)
        let good = credentials("u", "p")
        #expect(find(&cache, good, hash, isRight: true))
        for n in 0..<100 {
            #expect(find(&cache, credentials("ghost\(n)", "p"), nil, isRight: false))
            #expect(cache.verdict(of: good, hash: hash, now: 0) == .right)
        }
        for n in 0..<7 {
            #expect(find(&cache, credentials("v\(n)", "p"), hash, isRight: true))
        }
        #expect(cache.verdict(of: good, hash: hash, now: 0) == .right)
        for n in 0..<100 {
            #expect(find(&cache, credentials("w\(n)", "p"), hash, isRight: true))
        }
        guard case .unknown = cache.verdict(of: good, hash: hash, now: 0) else {
            Issue.record("no entry was evicted")
            return
        }
        #expect(cache.entriesCount <= 3 * 16)
    }
}

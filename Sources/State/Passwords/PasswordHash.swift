import CCrypto

/// Password hashes in etcd's format: bcrypt. Cost 10 takes about 50 ms of CPU time, and each
/// step doubles that.
///
///     $2a$10$ssssssssssssssssssssssHHHHHHHHHHHHHHHHHHHHHHHHHHHHHHH
///     version cost   salt: 16 bytes   hash: 23 bytes              (bcrypt's own base64)
///
/// As in etcd, only the first 72 bytes of a password count. Call this on threads that may block.
package enum PasswordHash {
    /// bcrypt's limit. libcrypt refuses a text of 512 bytes or more instead of truncating it.
    static let passwordBytesMax = 72
    package static let usualCost = 10
    /// The highest cost to verify, unless this member writes a higher one. Such a hash would block
    /// all other checks for seconds.
    private static let costMax = 14
    private static let bytesCount = 60
    private static let alphabet = Array(
        "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)

    /// Returns nil if the password contains a zero byte, which ends a C string, or if libcrypt has
    /// no bcrypt.
    ///
    /// - Parameter salt: random unless given.
    package static func make(
        _ password: [UInt8], cost: Int = usualCost, salt: UInt128? = nil
    ) -> [UInt8]? {
        guard !password.contains(0) else { return nil }
        return bcrypt(password, setting: setting(cost, salt: salt), version: UInt8(ascii: "a"))
    }

    /// Whether `hash` is the hash of `password`.
    ///
    /// - Parameters:
    ///   - hash: nil if there is no such user. The check then takes equally long.
    ///   - cost: of the hashes that this member makes.
    package static func matches(
        _ password: [UInt8], _ hash: [UInt8]?, cost: Int = usualCost
    ) -> Bool {
        if !password.contains(0), let hash,
            let version = version(of: hash, costMax: max(cost, costMax)),
            let found = bcrypt(password, setting: hash, version: version)
        {
            return ConstantTime.areEqual(found, hash)
        }
        _ = bcrypt([], setting: setting(cost, salt: nil), version: UInt8(ascii: "a"))
        return false
    }

    /// Returns the letter after `$2`, or nil if `hash` is not a bcrypt hash or costs more than
    /// `costMax`.
    private static func version(of hash: [UInt8], costMax: Int) -> UInt8? {
        let letters = Array("abxy".utf8)
        guard hash.count == bytesCount, hash.starts(with: "$2".utf8), letters.contains(hash[2]),
            hash[3] == UInt8(ascii: "$"), hash[6] == UInt8(ascii: "$"),
            let cost = Int(String(decoding: hash[4..<6], as: UTF8.self)),
            (4...costMax).contains(cost)
        else { return nil }
        return hash[2]
    }

    private static func setting(_ cost: Int, salt: UInt128?) -> [UInt8] {
        let number = salt ?? .random(in: .min ... .max)
        var bits = UInt32(0)
        var bitsCount = 0
        var salt: [UInt8] = []
        for position in 0..<16 {
            bits = bits << 8 | UInt32(UInt8(truncatingIfNeeded: number >> (8 * position)))
            bitsCount += 8
            while bitsCount >= 6 {
                bitsCount -= 6
                salt.append(alphabet[Int(bits >> UInt32(bitsCount)) & 63])
            }
        }
        salt.append(alphabet[Int(bits << UInt32(6 - bitsCount)) & 63])
        return Array("$2b$\(cost < 10 ? "0" : "")\(cost)$".utf8) + salt
    }

    /// - Parameters:
    ///   - setting: a hash, or its version, cost and salt.
    ///   - version: the letter to put into the result. libcrypt always computes `b`, because its
    ///     `a` adds a safety measure against an old bug, which changes the hash of some passwords.
    ///     Go's `a` equals `b`.
    private static func bcrypt(_ password: [UInt8], setting: [UInt8], version: UInt8) -> [UInt8]? {
        let memoryBytes = kvd_crypt_memory_bytes
        let memory = UnsafeMutableRawPointer.allocate(byteCount: memoryBytes, alignment: 16)
        defer { memory.deallocate() }
        memory.initializeMemory(as: UInt8.self, repeating: 0, count: memoryBytes)
        var setting = setting
        setting[2] = UInt8(ascii: "b")
        let phrase = (password.prefix(passwordBytesMax) + [0]).map(CChar.init(bitPattern:))
        let text = (setting + [0]).map(CChar.init(bitPattern:))
        guard let result = kvd_crypt(phrase, text, memory, CInt(memoryBytes)) else { return nil }
        var hash = String(cString: result).utf8.map { $0 }
        guard hash.count == bytesCount else { return nil }
        hash[2] = version
        return hash
    }
}

package enum ConstantTime {
    /// Compares in a time that depends on the lengths only.
    package static func areEqual(_ one: [UInt8], _ other: [UInt8]) -> Bool {
        guard one.count == other.count else { return false }
        var difference: UInt8 = 0
        for offset in one.indices { difference |= one[offset] ^ other[offset] }
        return difference == 0
    }
}

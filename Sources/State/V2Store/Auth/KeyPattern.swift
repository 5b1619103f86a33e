/// A pattern in a role's permissions, matched against keys.
///
///     /app/w      the key /app/w alone
///     /app/*      all keys that begin with /app/: not /app itself
///     *           all keys, including the empty one (`/v2/keys`)
///     /*          all keys except the empty one
///
/// A key is the decoded request path after `/v2/keys`, with its trailing slash if it has one. An
/// empty pattern matches nothing. etcd panics on one.
package enum KeyPattern {
    private static let star = UInt8(ascii: "*")

    /// - Parameter isRecursive: the request covers everything below `key`. Only a pattern with a
    ///   star permits that.
    @inline(__always)
    package static func matches(
        _ pattern: [UInt8], _ key: UnsafeRawBufferPointer, isRecursive: Bool
    ) -> Bool {
        guard let last = pattern.last else { return false }
        guard last == star else {
            return !isRecursive && pattern.count == key.count && key.elementsEqual(pattern)
        }
        return key.count >= pattern.count - 1 && key.starts(with: pattern.dropLast())
    }
}

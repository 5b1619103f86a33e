/// The keys that a request names by `key` and `range_end`.
///
///     end is empty         the key alone
///     end is a zero byte   all keys from the key on
///     otherwise            key ≤ k < end, in byte order
package struct KeyRange: Hashable, Sendable {
    package var key: [UInt8]
    package var end: [UInt8]

    package static let all = KeyRange(key: [0], end: [0])

    package init(key: [UInt8], end: [UInt8] = []) { (self.key, self.end) = (key, end) }

    /// Names all keys that begin with `prefix`.
    package init(prefix: [UInt8]) {
        key = prefix.isEmpty ? [0] : prefix
        guard let last = prefix.lastIndex(where: { $0 < 0xff }) else {
            end = [0]
            return
        }
        end = prefix[..<last] + [prefix[last] + 1]
    }

    package var isSingleKey: Bool { end.isEmpty }
    package var isOpenEnded: Bool { end.count == 1 && end[0] == 0 }
    package var isEmpty: Bool {
        !isSingleKey && !isOpenEnded && !key.lexicographicallyPrecedes(end)
    }

    package func contains(_ other: some Collection<UInt8>) -> Bool {
        if isSingleKey { return other.elementsEqual(key) }
        return !other.lexicographicallyPrecedes(key)
            && (isOpenEnded || other.lexicographicallyPrecedes(end))
    }
}

extension RangeRequest { package var range: KeyRange { KeyRange(key: key, end: rangeEnd) } }
extension DeleteRangeRequest { package var range: KeyRange { KeyRange(key: key, end: rangeEnd) } }
extension Compare { package var range: KeyRange { KeyRange(key: key, end: rangeEnd) } }
extension WatchCreateRequest { package var range: KeyRange { KeyRange(key: key, end: rangeEnd) } }
extension Permission { package var range: KeyRange { KeyRange(key: key, end: rangeEnd) } }

import Glibc

/// Estimates the memory of the keys that exist after any number of writes, from a bounded sample.
///
/// A key's hash gives it a fixed number between 0 and 1. The key is in the sample if that number is
/// below its size divided by `thresholdBytes`, and then counts as at least the threshold. So large
/// keys count exactly, and the sum is within a few percent.
struct KeySample {
    private struct Key {
        /// The beginning of the name.
        let name: [UInt8]
        let hash: UInt64
        let bytes: Int
        let tag: Int64
    }

    private static let countMax = 8192
    private static let nameBytesMax = 256

    private(set) var totalBytes = 0
    private var totalCount = 0.0
    /// In the order of name and hash.
    private var keys: [Key] = []
    private var thresholdBytes = 1

    /// - Parameters:
    ///   - bytes: 0 deletes the key.
    ///   - tag: its lease or expiration; 0 if it has none.
    mutating func set(_ fullName: UnsafeRawBufferPointer, bytes: Int, tag: Int64 = 0) {
        let (name, hash, index, exists) = find(fullName)
        if exists { remove(index..<index + 1) }
        guard isSampled(hash, bytes) else { return }
        keys.insert(Key(name: Array(name), hash: hash, bytes: bytes, tag: tag), at: index)
        totalBytes += max(bytes, thresholdBytes)
        totalCount += count(of: keys[index...index])
        while keys.count > Self.countMax {
            thresholdBytes *= 2
            keys = keys.filter { isSampled($0.hash, $0.bytes) }
            (totalBytes, totalCount) = (weight(of: keys[...]), count(of: keys[...]))
        }
    }

    /// Returns the key's part of `totalBytes`.
    func bytes(of fullName: UnsafeRawBufferPointer) -> Int {
        let (_, _, index, exists) = find(fullName)
        return exists ? weight(of: keys[index...index]) : 0
    }

    private func find(_ fullName: UnsafeRawBufferPointer)
        -> (name: UnsafeRawBufferPointer, hash: UInt64, index: Int, exists: Bool)
    {
        let name = UnsafeRawBufferPointer(rebasing: fullName.prefix(Self.nameBytesMax))
        var hasher = Hasher()
        hasher.combine(bytes: fullName)
        let hash = UInt64(truncatingIfNeeded: hasher.finalize())
        let index = position(of: name, hash)
        return (name, hash, index, index < keys.count && keys[index].hash == hash)
    }

    /// Returns the number of keys that it has removed, as an estimate.
    ///
    /// - Parameter end: nil for all keys from `start` on.
    @discardableResult
    mutating func remove(from start: [UInt8], to end: [UInt8]?) -> Int {
        let first = start.withUnsafeBytes { position(of: $0, 0) }
        let last = max(first, end?.withUnsafeBytes { position(of: $0, 0) } ?? keys.count)
        defer { remove(first..<last) }
        return Int(count(of: keys[first..<last]))
    }

    /// Returns the number of keys that it has removed, as an estimate.
    @discardableResult
    mutating func removeTagged(where isRemoved: (Int64) -> Bool) -> Int {
        let removed = keys.filter { $0.tag != 0 && isRemoved($0.tag) }
        if !removed.isEmpty { keys.removeAll { $0.tag != 0 && isRemoved($0.tag) } }
        totalBytes -= weight(of: removed[...])
        totalCount -= count(of: removed[...])
        return Int(count(of: removed[...]))
    }

    var keyCount: Int { Int(totalCount) }

    private mutating func remove(_ range: Range<Int>) {
        totalBytes -= weight(of: keys[range])
        totalCount -= count(of: keys[range])
        keys.removeSubrange(range)
    }

    private func isSampled(_ hash: UInt64, _ bytes: Int) -> Bool {
        hash.multipliedFullWidth(by: UInt64(thresholdBytes)).high < bytes
    }

    private func weight(of keys: ArraySlice<Key>) -> Int {
        keys.reduce(0) { $0 + max($1.bytes, thresholdBytes) }
    }

    private func count(of keys: ArraySlice<Key>) -> Double {
        keys.reduce(0.0) { $0 + max(1, Double(thresholdBytes) / Double($1.bytes)) }
    }

    /// Returns the index of the first key that is not below this one.
    private func position(of name: UnsafeRawBufferPointer, _ hash: UInt64) -> Int {
        guard let start = name.baseAddress else { return 0 }
        var (low, high) = (0, keys.count)
        while low < high {
            let middle = (low + high) / 2
            let key = keys[middle]
            let order = memcmp(key.name, start, min(key.name.count, name.count))
            let isBelow = order == 0 ? (key.name.count, key.hash) < (name.count, hash) : order < 0
            if isBelow { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

internal import V3Model

/// A lease as the log has granted it. Only the leader knows its deadline.
package struct Lease: Equatable, Sendable {
    /// etcd refuses longer leases.
    package static let ttlMax: Int64 = 9_000_000_000

    package var id: Int64
    package var ttl: Int64
    /// The seconds that were left at the last checkpoint, or 0 without one.
    package var remainingTTL: Int64
    /// Tells a lease from an earlier one with the same ID. It counts the grants of one store since
    /// that was loaded, so it is in no hash, and members do not agree on it.
    package var grantNumber: UInt64

    package init(id: Int64, ttl: Int64, remainingTTL: Int64 = 0, grantNumber: UInt64 = 0) {
        (self.id, self.ttl, self.remainingTTL) = (id, ttl, remainingTTL)
        self.grantNumber = grantNumber
    }

    fileprivate var hash: UInt64 {
        ContentSum.hash(of: [id, ttl, remainingTTL].lazy.map(UInt64.init(bitPattern:)))
    }
}

extension Lease: TreeElement {
    func withKey<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R {
        withUnsafeBytes(of: id.bigEndian, body)
    }
}

/// Yields the keys of one lease in byte order. It owns its version of the store.
package struct LeaseKeyCursor: IteratorProtocol, Sequence, Sendable {
    fileprivate var attachments: TreeCursor<LeaseTable.Attachment>

    package mutating func next() -> ArraySlice<UInt8>? { attachments.next()?.bytes[8...] }
}

/// The leases, and the keys whose newest version names each of them.
struct LeaseTable {
    /// The lease's ID in big-endian order, and then the key.
    fileprivate struct Attachment: TreeElement {
        let bytes: [UInt8]

        init(_ key: UnsafeRawBufferPointer, to id: Int64) {
            bytes = [UInt8](unsafeUninitializedCapacity: 8 + key.count) { memory, count in
                let raw = UnsafeMutableRawBufferPointer(memory)
                raw.storeBytes(of: id.bigEndian, as: Int64.self)
                UnsafeMutableRawBufferPointer(rebasing: raw[8...]).copyMemory(from: key)
                count = 8 + key.count
            }
        }

        func withKey<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R { bytes.withKey(body) }
    }

    private var leases = Tree<Lease>()
    /// A file of etcd can have keys whose lease is missing, so this does not depend on `leases`.
    private var attachments = Tree<Attachment>()
    private var grantsCount: UInt64 = 0
    private(set) var hash: UInt64 = 0

    var count: Int { leases.count }
    /// In the order of their IDs as unsigned numbers, which is that of etcd's bucket.
    var all: TreeCursor<Lease> { TreeCursor(leases, within: .all) }

    subscript(id: Int64) -> Lease? { withUnsafeBytes(of: id.bigEndian, leases.find) }

    /// Returns the keys from `first` on.
    func keys(of id: Int64, from first: [UInt8] = []) -> LeaseKeyCursor {
        var bounds = Self.bounds(of: id)
        bounds.lower? += first
        return LeaseKeyCursor(attachments: TreeCursor(attachments, within: bounds))
    }

    func keyCount(of id: Int64) -> Int {
        attachments.count(within: Self.bounds(of: id), before: .max) { _ in true }
    }

    private static func bounds(of id: Int64) -> Bounds {
        Bounds(KeyRange(prefix: withUnsafeBytes(of: id.bigEndian) { Array($0) }))
    }

    /// See `RevisionView.brokenInvariant`.
    ///
    /// - Parameter keys: the newest versions of all keys.
    func brokenInvariant(keys: KeyCursor) -> String? {
        if let broken = leases.brokenInvariant ?? attachments.brokenInvariant { return broken }
        guard hash == all.reduce(0, { $0 &+ $1.hash }) else { return "the hash is the leases'" }
        let wanted = keys.filter { $0.lease != 0 }.map { kv in
            kv.withKey { Attachment($0, to: kv.lease) }
        }
        let isEqual =
            wanted.count == attachments.count
            && wanted.allSatisfy { $0.withKey(attachments.find) != nil }
        return isEqual ? nil : "a lease has exactly the keys that name it"
    }

    mutating func grant(_ lease: Lease) {
        assert(lease.id != 0 && self[lease.id] == nil, "a lease has an ID of its own")
        grantsCount += 1
        var lease = lease
        lease.grantNumber = grantsCount
        store(lease)
    }

    mutating func checkpoint(_ checkpoint: LeaseCheckpoint) {
        guard var lease = self[checkpoint.id] else { return }
        lease.remainingTTL = checkpoint.remainingTTL
        store(lease)
    }

    mutating func remove(_ id: Int64) {
        assert(keyCount(of: id) == 0, "a lease ends after its last key")
        hash &-= withUnsafeBytes(of: id.bigEndian) { leases.remove($0)?.hash } ?? 0
    }

    /// The ID 0 stands for no lease.
    mutating func move(_ key: UnsafeRawBufferPointer, from old: Int64, to new: Int64) {
        guard old != new else { return }
        if old != 0 {
            let removed = Attachment(key, to: old).withKey { attachments.remove($0) }
            assert(removed != nil, "a key is attached to the lease that it names")
        }
        if new != 0 {
            let replaced = attachments.insert(Attachment(key, to: new))
            assert(replaced == nil, "a key is attached to no other lease")
        }
    }

    private mutating func store(_ lease: Lease) {
        hash &+= lease.hash &- (leases.insert(lease)?.hash ?? 0)
    }
}

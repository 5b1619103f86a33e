internal import ProtoWire
internal import V3Model
internal import V3Store

/// A `V3Entry` with a `PlainPut`, read in place. It is valid only while its bytes are.
///
///     entry   = (4 put | 6 txn)  100 header
///     put     = 1 key  [2 value]  [3 lease]
///     txn     = 1 compare  2 { 2 put }  [3 { 1 { 1 the put's key } }]
///     compare = 2 MOD  3 the put's key  [6 mod_revision]
///     header  = [1 id]  [2 username]  [3 auth_revision]
///
/// Any other field, and any other order, is left to `V3Entry`.
struct PlainPutEntry {
    let put: PlainPut
    let id: UInt64
    private let username: UnsafeRawBufferPointer?
    private let authRevision: UInt64

    init?(_ bytes: UnsafeRawBufferPointer) {
        var entry = OrderedFields(bytes)
        guard let put = entry.bytes(4).map(Self.put) ?? entry.bytes(6).flatMap(Self.txn),
            var header = entry.fields(V3Entry.headerField), entry.isAtEnd
        else { return nil }
        (self.put, id) = (put, header.varint(1) ?? 0)
        (username, authRevision) = (header.bytes(2), header.varint(3) ?? 0)
        guard header.isAtEnd else { return nil }
    }

    /// nil for a name that is missing or not ASCII, which `V3Entry` has to read.
    var caller: Caller? {
        guard let username, username.allSatisfy({ $0 < 0x80 }) else { return nil }
        return Caller(
            username: String(decoding: username, as: UTF8.self), authRevision: authRevision)
    }

    /// Returns the first key that an entry puts or compares, and reads no more than that.
    static func likelyKey(in bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        var entry = OrderedFields(bytes)
        if var put = entry.fields(4) { return put.bytes(1) }
        guard var txn = entry.fields(6), var compare = txn.fields(1) else { return nil }
        _ = compare.varint(2)
        return compare.bytes(3)
    }

    @inline(__always)
    private static func put(_ bytes: UnsafeRawBufferPointer) -> PlainPut? {
        var fields = OrderedFields(bytes)
        guard let key = fields.bytes(1) else { return nil }
        let value = fields.bytes(2) ?? UnsafeRawBufferPointer(start: nil, count: 0)
        let lease = Int64(bitPattern: fields.varint(3) ?? 0)
        return fields.isAtEnd ? PlainPut(key: key, value: value, lease: lease) : nil
    }

    private static func txn(_ bytes: UnsafeRawBufferPointer) -> PlainPut? {
        var txn = OrderedFields(bytes)
        guard var compare = txn.fields(1), var success = txn.fields(2),
            var put = success.bytes(2).flatMap(Self.put), success.isAtEnd,
            compare.varint(2) == UInt64(Compare.Target.mod.rawValue),
            compare.bytes(3)?.isEqual(to: put.key) == true
        else { return nil }
        put.modRevision = Int64(bitPattern: compare.varint(6) ?? 0)
        if var failure = txn.fields(3) {
            guard var range = failure.fields(1), range.bytes(1)?.isEqual(to: put.key) == true,
                range.isAtEnd,
                failure.isAtEnd
            else { return nil }
        }
        return compare.isAtEnd && txn.isAtEnd ? put : nil
    }
}

/// Reads fields that the caller expects in order. One that is not next, or malformed, stays unread.
struct OrderedFields {
    private var reader: WireReader

    init(_ bytes: UnsafeRawBufferPointer) { reader = WireReader(bytes) }

    var isAtEnd: Bool { reader.isAtEnd }

    @inline(__always)
    mutating func bytes(_ number: Int) -> UnsafeRawBufferPointer? {
        var next = reader
        guard let field = try? next.nextField(), field.number == number,
            let value = try? next.bytes(of: field)
        else { return nil }
        reader = next
        return value
    }

    @inline(__always)
    mutating func varint(_ number: Int) -> UInt64? {
        var next = reader
        guard let field = try? next.nextField(), field.number == number,
            let value = try? next.varint(of: field)
        else { return nil }
        reader = next
        return value
    }

    @inline(__always)
    mutating func fields(_ number: Int) -> OrderedFields? { bytes(number).map(OrderedFields.init) }
}

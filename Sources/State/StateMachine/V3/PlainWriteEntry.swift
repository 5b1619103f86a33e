internal import ProtoWire
internal import V3Model
internal import V3Store

/// A `V3Entry` with a `PlainWrite`, read in place. It is valid only while its bytes are.
///
///     entry   = (4 put | 5 delete | 6 txn)  100 header
///     put     = 1 key  [2 value]  [3 lease]
///     delete  = 1 key
///     txn     = 1 compare  2 { 2 put | 3 delete }  [3 { 1 { 1 the same key } }]
///     compare = 2 MOD  3 the same key  [6 mod_revision]
///     header  = [1 id]  [2 username]  [3 auth_revision]
///
/// Any other field, and any other order, is left to `V3Entry`.
struct PlainWriteEntry {
    let write: PlainWrite
    let id: UInt64
    private let username: UnsafeRawBufferPointer?
    private let authRevision: UInt64

    init?(_ bytes: UnsafeRawBufferPointer) {
        var entry = OrderedFields(bytes)
        guard let write = Self.operation(&entry, putField: 4) ?? entry.bytes(6).flatMap(Self.txn),
            var header = entry.fields(V3Entry.headerField), entry.isAtEnd
        else { return nil }
        (self.write, id) = (write, header.varint(1) ?? 0)
        (username, authRevision) = (header.bytes(2), header.varint(3) ?? 0)
        guard header.isAtEnd else { return nil }
    }

    /// nil for a name that is missing or not ASCII, which `V3Entry` has to read.
    var caller: Caller? {
        guard let username, username.allSatisfy({ $0 < 0x80 }) else { return nil }
        return Caller(
            username: String(decoding: username, as: UTF8.self), authRevision: authRevision)
    }

    /// Visits the first key that an entry writes or compares. Of a transaction without compares,
    /// it visits the keys of the first few puts.
    static func visitLikelyKeys(
        in bytes: UnsafeRawBufferPointer, _ visit: (UnsafeRawBufferPointer) -> Void
    ) {
        var entry = OrderedFields(bytes)
        if var write = entry.fields(4) ?? entry.fields(5), let key = write.bytes(1) {
            return visit(key)
        }
        guard var txn = entry.fields(6) else { return }
        if var compare = txn.fields(1) {
            _ = compare.varint(2)
            if let key = compare.bytes(3) { return visit(key) }
        }
        for _ in 0..<8 {
            guard var operation = txn.fields(2), var put = operation.fields(2) else { return }
            if let key = put.bytes(1) { visit(key) }
        }
    }

    @inline(__always)
    private static func put(_ bytes: UnsafeRawBufferPointer) -> PlainWrite? {
        var fields = OrderedFields(bytes)
        guard let key = fields.bytes(1) else { return nil }
        let value = fields.bytes(2) ?? UnsafeRawBufferPointer(start: nil, count: 0)
        let lease = Int64(bitPattern: fields.varint(3) ?? 0)
        return fields.isAtEnd ? PlainWrite(key: key, value: value, lease: lease) : nil
    }

    /// Reads a put, or a deletion from the field after it. Any other one stays unread.
    @inline(__always)
    private static func operation(_ fields: inout OrderedFields, putField: Int) -> PlainWrite? {
        var rest = fields
        let write = rest.bytes(putField).map(put) ?? rest.bytes(putField + 1).flatMap(deletion)
        if write != nil { fields = rest }
        return write
    }

    private static func deletion(_ bytes: UnsafeRawBufferPointer) -> PlainWrite? {
        var fields = OrderedFields(bytes)
        guard let key = fields.bytes(1), fields.isAtEnd else { return nil }
        return PlainWrite(key: key, value: nil, lease: 0)
    }

    private static func txn(_ bytes: UnsafeRawBufferPointer) -> PlainWrite? {
        var txn = OrderedFields(bytes)
        guard var compare = txn.fields(1), var success = txn.fields(2),
            var write = operation(&success, putField: 2), success.isAtEnd,
            compare.varint(2) == UInt64(Compare.Target.mod.rawValue),
            compare.bytes(3)?.isEqual(to: write.key) == true
        else { return nil }
        write.modRevision = Int64(bitPattern: compare.varint(6) ?? 0)
        if var failure = txn.fields(3) {
            guard var range = failure.fields(1), range.bytes(1)?.isEqual(to: write.key) == true,
                range.isAtEnd,
                failure.isAtEnd
            else { return nil }
        }
        return compare.isAtEnd && txn.isAtEnd ? write : nil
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

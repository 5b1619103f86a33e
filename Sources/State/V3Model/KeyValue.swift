package import ProtoWire

/// One version of a key, kept as its encoding. The tree, the history and answers share it.
///
///     1 key   2 create_revision   3 mod_revision   4 version   5 value   6 lease
///
/// The fields are in this order, and zeros and empty ones are left out. etcd writes the same bytes,
/// so hashes and files agree with its own.
@usableFromInline
package struct KeyValue: WireMessage {
    @usableFromInline package let bytes: [UInt8]

    package init() { bytes = [] }

    package init(
        key: UnsafeRawBufferPointer, createRevision: Int64, modRevision: Int64, version: Int64,
        value: UnsafeRawBufferPointer, lease: Int64
    ) {
        var fields = Fields()
        (fields.key, fields.value, fields.lease) = (key, value, lease)
        (fields.createRevision, fields.modRevision) = (createRevision, modRevision)
        fields.version = version
        self.init(fields)
    }

    package init(
        key: [UInt8], createRevision: Int64 = 0, modRevision: Int64 = 0, version: Int64 = 0,
        value: [UInt8] = [], lease: Int64 = 0
    ) {
        self = key.withUnsafeBytes { key in
            value.withUnsafeBytes { value in
                KeyValue(
                    key: key, createRevision: createRevision, modRevision: modRevision,
                    version: version, value: value, lease: lease)
            }
        }
    }

    package init(
        _ bytes: UnsafeRawBufferPointer, limits: inout DecodingLimits
    ) throws(MessageError) {
        do { self.init(try Fields(bytes)) } catch { throw .malformed(error) }
    }

    package mutating func merge(
        _ more: UnsafeRawBufferPointer, limits: inout DecodingLimits
    ) throws(MessageError) {
        guard !bytes.isEmpty else {
            self = try KeyValue(more, limits: &limits)
            return
        }
        let merged = (bytes + more).withUnsafeBytes { all in
            Result { () throws(WireError) in KeyValue(try Fields(all)) }
        }
        self = try merged.mapError(MessageError.malformed).get()
    }

    package init(_ fields: Fields) {
        bytes = [UInt8](size: fields.encodedSize) { fields.encode(to: &$0) }
    }

    /// Decodes `encoded` into `memory`, which should have the same size. So one thread can allocate
    /// and another decode.
    package init(
        _ encoded: UnsafeRawBufferPointer, into memory: consuming [UInt8]
    ) throws(MessageError) {
        let fields: Fields
        do { fields = try Fields(encoded) } catch { throw .malformed(error) }
        guard fields.encodedSize == memory.count else {
            self = KeyValue(fields)
            return
        }
        memory.withUnsafeMutableBytes {
            var writer = WireWriter($0)
            fields.encode(to: &writer)
        }
        self = KeyValue(encoded: memory)
    }

    private init(encoded: [UInt8]) { bytes = encoded }

    package var encodedSize: Int { bytes.count }

    package func encode(to writer: inout WireWriter) { bytes.withUnsafeBytes { writer.raw($0) } }

    /// Only the schema needs it.
    package mutating func describe(to fields: inout FieldCoder) {
        var (data, number) = ([UInt8](), Int64(0))
        fields.field(1, "key", &data)
        fields.field(2, "create_revision", &number)
        fields.field(3, "mod_revision", &number)
        fields.field(4, "version", &number)
        fields.field(5, "value", &data)
        fields.field(6, "lease", &number)
    }

    // MARK: - Fields

    package var key: ArraySlice<UInt8> { bytes[keyBounds] }
    package var value: ArraySlice<UInt8> {
        bytes.withUnsafeBytes { all in
            guard let value = try? Fields(all).value, let start = value.baseAddress,
                let base = all.baseAddress
            else { return [] }
            return bytes[(start - base)..<(start - base + value.count)]
        }
    }
    package var createRevision: Int64 { withFields(\.createRevision) }
    package var modRevision: Int64 { withFields(\.modRevision) }
    package var version: Int64 { withFields(\.version) }
    package var lease: Int64 { withFields(\.lease) }

    /// The place of the key in `bytes`.
    @usableFromInline package var keyBounds: Range<Int> {
        guard bytes.count > 2, bytes[0] == 0x0a else { return 0..<0 }
        if bytes[1] < 0x80 { return 2..<(2 + Int(bytes[1])) }
        let count = withFields { $0.key.count }
        let start = 1 + WireSize.varint(UInt64(count))
        return start..<(start + count)
    }

    @inlinable
    package func withKey<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        let bounds = keyBounds
        return bytes.withUnsafeBytes { body(UnsafeRawBufferPointer(rebasing: $0[bounds])) }
    }

    /// Decodes all fields at once, in place.
    package func withFields<Result>(_ body: (Fields) -> Result) -> Result {
        bytes.withUnsafeBytes { body((try? Fields($0)) ?? Fields()) }
    }

    /// The answer to `keys_only`.
    package var withoutValue: KeyValue {
        withFields { fields in
            var fields = fields
            fields.value = UnsafeRawBufferPointer(start: nil, count: 0)
            return KeyValue(fields)
        }
    }

    /// The fields of an encoded `KeyValue`. They borrow its bytes.
    package struct Fields {
        package var key = UnsafeRawBufferPointer(start: nil, count: 0)
        package var createRevision: Int64 = 0
        package var modRevision: Int64 = 0
        package var version: Int64 = 0
        package var value = UnsafeRawBufferPointer(start: nil, count: 0)
        package var lease: Int64 = 0

        fileprivate init() {}

        fileprivate init(_ bytes: UnsafeRawBufferPointer) throws(WireError) {
            var reader = WireReader(bytes)
            while let field = try reader.nextField() {
                switch field.number {
                case 1: key = try reader.bytes(of: field)
                case 2: createRevision = Int64(varint: try reader.varint(of: field))
                case 3: modRevision = Int64(varint: try reader.varint(of: field))
                case 4: version = Int64(varint: try reader.varint(of: field))
                case 5: value = try reader.bytes(of: field)
                case 6: lease = Int64(varint: try reader.varint(of: field))
                default: try reader.skip(field)
                }
            }
        }

        @inline(__always)
        fileprivate var encodedSize: Int {
            func size(_ number: Int64) -> Int {
                number == 0 ? 0 : 1 + WireSize.varint(number.varint)
            }
            func size(count: Int) -> Int { count == 0 ? 0 : WireSize.bytesField(1, count: count) }
            let numbersSize = size(createRevision) + size(modRevision) + size(version) + size(lease)
            return size(count: key.count) + size(count: value.count) + numbersSize
        }

        @inline(__always)
        fileprivate func encode(to writer: inout WireWriter) {
            if !key.isEmpty { writer.bytesField(1, key) }
            if createRevision != 0 { writer.varintField(2, createRevision.varint) }
            if modRevision != 0 { writer.varintField(3, modRevision.varint) }
            if version != 0 { writer.varintField(4, version.varint) }
            if !value.isEmpty { writer.bytesField(5, value) }
            if lease != 0 { writer.varintField(6, lease.varint) }
        }
    }
}

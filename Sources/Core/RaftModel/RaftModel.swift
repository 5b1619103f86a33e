public import ProtoWire

/// The values that members exchange and store, with their protobuf encodings: entries, hard state,
/// snapshots, messages, conf changes, and the commands inside entries.
///
/// The schemas are etcd 2.x's (`docs/reference/peer-protocol.md` §4,
/// `docs/reference/disk-format.md` §2 and §4), because kvd reads etcd's logs and talks to its
/// members. All of them follow one rule: a scalar field is *always* written, even if it is zero,
/// and a `bytes` field that is nil is left out. etcd 2.0 also writes empty `bytes` fields.
/// `WireDialect` selects the form.
///
/// `MemberEngine` encodes a command once, as the data of an `Entry`. `Raft` moves entries without
/// looking inside. `Storage` and `PeerTransport` encode them straight into their buffers. To apply
/// a committed command, `MemberEngine` reads it in place (`RequestView`).
///
/// Decoding is bounded and never traps. It throws a `WireError` with the offset *within the message
/// that failed* (for a nested message: within the nested bytes).
public enum WireDialect: Sendable {
    /// The form of etcd 2.1 to 2.3 and kvd: empty `bytes` are left out.
    case etcd23
    /// The form of etcd 2.0: empty `bytes` of entries and snapshots are written with length zero.
    case etcd20
}

/// The coding methods of every value in this module.
public protocol WireCodable: Sendable {
    /// Returns the number of bytes that `encode` writes.
    func encodedSize(_ dialect: WireDialect) -> Int
    func encode(into writer: inout WireWriter, _ dialect: WireDialect)
    /// Decodes one whole message. `bytes` must be valid during the call only.
    static func decode(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> Self
}

extension WireCodable {
    @inlinable
    public var encodedSize: Int { encodedSize(.etcd23) }

    @inlinable
    public func encode(into writer: inout WireWriter) { encode(into: &writer, .etcd23) }

    /// Returns the encoding in a new array: for tests, tools and cold paths.
    public func encoded(_ dialect: WireDialect = .etcd23) -> [UInt8] {
        [UInt8](size: encodedSize(dialect)) { encode(into: &$0, dialect) }
    }

    public static func decode(_ bytes: [UInt8]) throws(WireError) -> Self {
        // `withUnsafeBytes` loses the type of the error here, so the closure returns a `Result`.
        let result = bytes.withUnsafeBytes { raw -> Result<Self, WireError> in
            do throws(WireError) { return .success(try decode(raw)) } catch {
                return .failure(error)
            }
        }
        return try result.get()
    }
}

internal import ProtoWire
package import RaftModel
package import V3Model
internal import V3Store

/// A client's command on its way into the log. The client's thread encodes it, once. The engine
/// then writes the id and the expiration into the same memory.
///
///     v2   08 id │ … │ 48 expiration │ part
///     v3   [command] │ tag and size of the header │ id │ part │ [command]
package struct Proposal: Sendable {
    package enum Command {
        case v2(RequestView)
        case v3(V3Entry)
        /// See `LogCommand.v3Switch`.
        case v3Switch
    }

    private enum Kind { case v2, v3, v3Switch }

    /// Room for two numbers.
    private static let spareBytes = 18

    /// The entry's data, with an id of 0.
    private var data: [UInt8] = []
    /// Where the part is that the drawing names.
    private var part = 0..<0
    /// Nanoseconds from the request's arrival, or nil. Overflow wraps, as in etcd.
    package let timeToLive: Int64?
    /// The memory that a v3 command adds, if it is an ordinary write whose cost no state changes.
    /// The engine judges such a command by this number alone.
    private(set) var fixedBytes: Int?
    private(set) var spaceNeed = SpaceNeed.never
    /// Whether it names a user or a role of v3 by bytes that are not UTF-8.
    package private(set) var hasByteNames = false
    private let kind: Kind

    package init(_ command: Command, timeToLive: Int64? = nil) {
        self.timeToLive = timeToLive
        switch command {
        case .v2(var request):
            (kind, request.id) = (.v2, 0)
            if timeToLive != nil { request.expiration = 0 }
            encode(size: request.encodedSize) { request.encode(into: &$0) }
            part = data.count - request.sizeAfterExpiration..<data.count
        case .v3(var entry):
            (kind, entry.header.id) = (.v3, 0)
            spaceNeed = SpaceNeed(entry.command)
            if spaceNeed == .always { fixedBytes = CommandCost.fixedBytes(of: entry.command) }
            if case .auth(let auth) = entry.command { hasByteNames = auth.hasByteNames }
            encode(size: entry.encodedSize) { entry.encode(to: &$0) }
            part = data.withUnsafeBytes(Self.findHeader)
        case .v3Switch: kind = .v3Switch
        }
    }

    @inline(__always)
    private mutating func encode(size: Int, _ write: (inout WireWriter) -> Void) {
        data = [UInt8](size: size, spareBytes: Self.spareBytes, write: write)
    }

    /// Fields are in the order of their numbers, so the header precedes some commands.
    private static func findHeader(in entry: UnsafeRawBufferPointer) -> Range<Int> {
        var reader = WireReader(entry)
        var end = 0
        while let field = try? reader.nextField(), let bytes = try? reader.bytes(of: field) {
            end += WireSize.bytesField(field.number, count: bytes.count)
            if field.number == V3Entry.headerField { return end - bytes.count..<end }
        }
        preconditionFailure("the encoder writes a header, also an empty one")
    }

    /// Whether it needs v3 to be on.
    package var isV3: Bool { kind == .v3 }
    package var switchesV3On: Bool { kind == .v3Switch }
    /// Whether only members that have announced a feature can apply it.
    package var needsSupport: Bool { hasByteNames || switchesV3On }
    /// The size of a v3 entry without its id; 0 for other commands.
    package var v3BytesCount: Int { isV3 ? data.count : 0 }

    /// It decodes the command, so it is not for the hot path.
    package var isLogin: Bool {
        if case .auth(.authenticate)? = v3Command() { true } else { false }
    }

    /// Decodes the command, for a judgement that depends on the state.
    func v3Command() -> V3Command? { isV3 ? try? V3Entry.decode(data).command : nil }

    /// Returns nil for a command of v3.
    func withV2Request<Value>(_ body: (RequestView) -> Value) -> Value? {
        kind == .v2 ? data.withUnsafeBytes { (try? RequestView.decode($0)).map(body) } : nil
    }

    /// Returns the data of the log entry.
    ///
    /// - Parameter expiration: in the cluster's time, if there is a time to live.
    package consuming func entryData(id: UInt64, expiration: Int64? = nil) -> [UInt8] {
        assert(expiration == nil || timeToLive != nil, "the encoded expiration is one byte")
        var data = exchange(&self.data, with: [])
        let (start, count) = (part.lowerBound, part.count)
        switch kind {
        case .v2:
            if let expiration {
                data.replaceZero(at: start - 1, by: UInt64(bitPattern: expiration))
            }
            data.replaceZero(at: 1, by: id)
        case .v3 where id == 0: break
        case .v3:
            let idBytes = WireSize.varintField(1, id)
            let (old, new) = (UInt64(count), UInt64(count + idBytes))
            data.widen(start - WireSize.varint(old)..<start, to: WireSize.varint(new) + idBytes) {
                $0.varint(new)
                $0.varintField(1, id)
            }
        case .v3Switch: return LogCommand.switchData(id: id)
        }
        return data
    }

    /// Replaces the expiration in data that `entryData` returned.
    package static func setExpiration(_ time: Int64, in data: inout [UInt8]) {
        let changed = data.withUnsafeBytes { bytes -> [UInt8]? in
            guard var request = try? RequestView.decode(bytes) else { return nil }
            request.expiration = time
            return request.encoded()
        }
        if let changed { data = changed }
    }
}

extension [UInt8] {
    fileprivate mutating func replaceZero(at position: Int, by number: UInt64) {
        widen(position..<position + 1, to: WireSize.varint(number)) { $0.varint(number) }
    }

    @inline(__always)
    fileprivate mutating func widen(
        _ range: Range<Int>, to size: Int, _ write: (inout WireWriter) -> Void
    ) {
        replaceSubrange(range, with: repeatElement(0, count: size))
        withUnsafeMutableBytes {
            var writer = WireWriter(.init(rebasing: $0[range.lowerBound...].prefix(size)))
            write(&writer)
        }
    }
}

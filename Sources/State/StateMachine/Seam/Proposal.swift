internal import ProtoWire
package import RaftModel
package import V3Model
internal import V3Store

/// A client's command on its way into the log. It has no id and no expiration yet.
///
/// It borrows the bytes of the client's request, so it is valid only during the call that gets it.
package struct Proposal {
    package enum Command {
        case v2(RequestView)
        indirect case v3(V3Entry)
        /// See `LogCommand.v3Switch`.
        case v3Switch
        /// A `V3Entry` without an id, whose last field is a header of this size. `ProposalBuffer`
        /// makes it of a command that has `fixedBytes`.
        case encodedV3(UnsafeRawBufferPointer, headerBytes: Int)
    }

    let command: Command
    /// Nanoseconds from the request's arrival, or nil. Overflow wraps, as in etcd.
    package let timeToLive: Int64?
    /// The size of a v3 entry without its id; 0 for other commands.
    package let v3BytesCount: Int
    /// The memory that a v3 command adds, if it is an ordinary write whose cost no state changes.
    /// The engine judges such a command by this number alone.
    let fixedBytes: Int?

    package init(_ command: Command, timeToLive: Int64? = nil) {
        (self.command, self.timeToLive) = (command, timeToLive)
        guard case .v3(let entry) = command else {
            (v3BytesCount, fixedBytes) = (0, nil)
            return
        }
        v3BytesCount = entry.encodedSize
        let isOrdinary = !CompactionMark.isMark(entry.command)
        fixedBytes = isOrdinary ? CommandCost.fixedBytes(of: entry.command) : nil
    }

    init(encodedV3 bytes: UnsafeRawBufferPointer, headerBytes: Int, fixedBytes: Int) {
        (command, timeToLive) = (.encodedV3(bytes, headerBytes: headerBytes), nil)
        (v3BytesCount, self.fixedBytes) = (bytes.count, fixedBytes)
    }

    /// Whether it needs v3 to be on.
    package var isV3: Bool { v3BytesCount > 0 }
    package var switchesV3On: Bool { if case .v3Switch = command { true } else { false } }

    /// Returns the data of the log entry. This is the only copy of the client's bytes.
    ///
    /// - Parameter expiration: in the cluster's time, if there is a time to live.
    package func entryData(id: UInt64, expiration: Int64? = nil) -> [UInt8] {
        switch command {
        case .v2(var request):
            request.id = id
            if let expiration { request.expiration = expiration }
            return request.encoded()
        case .v3(var entry):
            entry.header.id = id
            return entry.encoded()
        case .v3Switch: return LogCommand.switchData(id: id)
        case .encodedV3(let bytes, let headerBytes):
            return Self.insert(id, into: bytes, headerBytes: headerBytes)
        }
    }

    private static func insert(
        _ id: UInt64, into entry: UnsafeRawBufferPointer, headerBytes: Int
    ) -> [UInt8] {
        assert(id != 0, "the encoding would leave it out")
        let field = V3Entry.headerField
        let commandBytes = entry.count - WireSize.bytesField(field, count: headerBytes)
        let newHeaderBytes = WireSize.varintField(1, id) + headerBytes
        let size = commandBytes + WireSize.bytesField(field, count: newHeaderBytes)
        return [UInt8](size: size) { writer in
            writer.raw(UnsafeRawBufferPointer(rebasing: entry[..<commandBytes]))
            writer.bytesFieldHeader(field, count: newHeaderBytes)
            writer.varintField(1, id)
            writer.raw(UnsafeRawBufferPointer(rebasing: entry[(entry.count - headerBytes)...]))
        }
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

import Glibc
import RaftModel
package import StorageIO

/// Encodes a snapshot file, for a file or a socket. Its memory does not depend on the state's size.
///
///     start ─▶ append … append ─▶ finish     each passes bytes to its closure, in order
public final class SnapshotEncoder {
    private let header: SnapshotHeader
    /// Nil after a failure.
    private var compressor: LZ4Compressor?
    private var crc = CRC32C()
    private var fileBytes: UInt64 = 0
    public private(set) var stateBytes: UInt64 = 0
    /// Why the snapshot cannot be encoded. After a failure the encoder emits no more bytes, so the
    /// file has no trailer and no reader accepts it.
    package private(set) var failure: StorageError?

    public convenience init(_ header: SnapshotHeader) { self.init(header, acceleration: 1) }

    /// - Parameter acceleration: LZ4's. Values above 1 save time, and give a larger file.
    package init(_ header: SnapshotHeader, acceleration: Int32) {
        self.header = header
        let memberCount = header.confState.members.count
        guard memberCount <= SnapshotFormat.membersMax else {
            fail(
                E2BIG,
                "cannot write \(header.name): the cluster has \(memberCount) members, and a "
                    + "snapshot has room for \(SnapshotFormat.membersMax). Remove members.")
            return
        }
        compressor = try? LZ4Compressor(acceleration: acceleration)
        if compressor == nil { fail(ENOMEM) }
    }

    public func start<Failure: Error>(
        _ sink: (UnsafeRawBufferPointer) throws(Failure) -> Void
    ) throws(Failure) {
        precondition(fileBytes == 0, "a snapshot starts once")
        guard failure == nil else { return }
        try pass(header.encoded, sink)
        try compress(into: sink) { compressor throws(LZ4Error) in try compressor.begin() }
    }

    /// Appends the next bytes of the state, of any length.
    public func append<Failure: Error>(
        _ state: UnsafeRawBufferPointer,
        _ sink: (UnsafeRawBufferPointer) throws(Failure) -> Void
    ) throws(Failure) {
        var rest = state
        while !rest.isEmpty {
            let piece = UnsafeRawBufferPointer(rebasing: rest.prefix(LZ4Frame.blockBytes))
            try compress(into: sink) { compressor throws(LZ4Error) in
                try compressor.compress(piece)
            }
            rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst(piece.count))
        }
        stateBytes += UInt64(state.count)
    }

    public func finish<Failure: Error>(
        _ sink: (UnsafeRawBufferPointer) throws(Failure) -> Void
    ) throws(Failure) {
        try compress(into: sink) { compressor throws(LZ4Error) in try compressor.end() }
        guard failure == nil else { return }
        let trailer = SnapshotTrailer(stateBytes: stateBytes, fileBytes: fileBytes, crc: crc.value)
        try pass(trailer.encoded, sink)
    }

    private func compress<Failure: Error>(
        into sink: (UnsafeRawBufferPointer) throws(Failure) -> Void,
        _ step: (LZ4Compressor) throws(LZ4Error) -> UnsafeRawBufferPointer
    ) throws(Failure) {
        guard let compressor else { return }
        let bytes: UnsafeRawBufferPointer
        // The output buffer is always large enough, so the only possible error is a failed
        // allocation.
        do throws(LZ4Error) { bytes = try step(compressor) } catch { return fail(ENOMEM) }
        try pass(bytes, sink)
    }

    private func fail(_ code: Int32, _ explanation: String? = nil) {
        compressor = nil
        failure = StorageError(.write, "\(header.name)", code: code)
        failure?.explanation = explanation
    }

    private func pass<Failure: Error>(
        _ bytes: [UInt8], _ sink: (UnsafeRawBufferPointer) throws(Failure) -> Void
    ) throws(Failure) {
        try bytes.span.bytes.withUnsafeBytes { bytes throws(Failure) in try pass(bytes, sink) }
    }

    private func pass<Failure: Error>(
        _ bytes: UnsafeRawBufferPointer,
        _ sink: (UnsafeRawBufferPointer) throws(Failure) -> Void
    ) throws(Failure) {
        guard !bytes.isEmpty else { return }
        crc.update(bytes)
        fileBytes += UInt64(bytes.count)
        try sink(bytes)
    }
}

package import Platform
package import StateMachine
import StorageIO
package import V2Store
import ProtoWire
package import RaftModel

/// The snapshots of etcd 2.x: `.snap` files, and the store's JSON in messages of its leaders.
///
///     .snap      1 crc varint: CRC-32C of the data, from 0 | 2 data bytes: raftpb.Snapshot
///     its data   {"Root":NODE,"WatcherHub":{"EventHistory":{…}},"CurrentIndex":n,"Stats":{…},
///                 "CurrentVersion":2}
///     NODE       {"Path":…,"CreatedIndex":n,"ModifiedIndex":n,"ExpireTime":…,"Value":…,
///                 "Children":{name:NODE,…}}            Children null: a file
///
/// Source: `reference/disk-format.md` §3.
package enum EtcdSnapshot {
    /// Reads a whole `.snap` file.
    package static func decode(
        _ file: [UInt8], within memory: MemoryCeiling = .unlimited,
        progress: LoadProgress = { _ in }
    ) throws(EtcdSnapshotError) -> StateImage {
        try file.withUnsafeBufferPointer { bytes throws(EtcdSnapshotError) in
            try decode(UnsafeRawBufferPointer(bytes), memory, progress)
        }
    }

    private static func decode(
        _ file: UnsafeRawBufferPointer, _ memory: MemoryCeiling, _ progress: LoadProgress
    ) throws(EtcdSnapshotError) -> StateImage {
        let (crc, data) = try parts(file)
        let found = CRC32C.of(data)
        guard UInt64(found) == crc else {
            throw EtcdSnapshotError(.checksum(expected: crc, found: found))
        }
        let (json, metadata) = try content(data)
        return try decodeStore(json, metadata, within: memory, progress: progress)
    }

    /// Reads a `Snapshot` without a copy of its data, which can be a large part of the memory.
    private static func content(
        _ snapshot: UnsafeRawBufferPointer
    ) throws(EtcdSnapshotError) -> (json: UnsafeRawBufferPointer, SnapshotMetadata) {
        var (json, metadata) = (UnsafeRawBufferPointer(start: nil, count: 0), SnapshotMetadata())
        do throws(WireError) {
            var reader = WireReader(snapshot)
            while let field = try reader.nextField() {
                switch field.number {
                case 1: json = try reader.bytes(of: field)
                case 2: metadata = try SnapshotMetadata.decode(try reader.bytes(of: field))
                default: try reader.skip(field)
                }
            }
        } catch {
            throw EtcdSnapshotError(.notASnapshot, offsetBytes: error.offset)
        }
        return (json, metadata)
    }

    private static func parts(
        _ file: UnsafeRawBufferPointer
    ) throws(EtcdSnapshotError) -> (crc: UInt64, data: UnsafeRawBufferPointer) {
        var crc: UInt64 = 0
        var data = UnsafeRawBufferPointer(start: nil, count: 0)
        do throws(WireError) {
            var reader = WireReader(file)
            while let field = try reader.nextField() {
                switch field.number {
                case 1: crc = try reader.varint(of: field)
                case 2: data = try reader.bytes(of: field)
                default: try reader.skip(field)
                }
            }
        } catch {
            throw EtcdSnapshotError(.notASnapshot, offsetBytes: error.offset)
        }
        guard crc != 0, !data.isEmpty else { throw EtcdSnapshotError(.notASnapshot) }
        return (crc, data)
    }

    /// Reads only the store's JSON.
    package static func decodeStore(
        _ json: UnsafeRawBufferPointer, _ metadata: SnapshotMetadata,
        within memory: MemoryCeiling = .unlimited, progress: LoadProgress = { _ in }
    ) throws(EtcdSnapshotError) -> StateImage {
        // Leaves room for later terms and indices.
        guard max(metadata.term, metadata.index) <= UInt64(Int64.max) else {
            throw EtcdSnapshotError(.notASnapshot)
        }
        var store: StoreImage
        do {
            var reader = EtcdStoreReader(json, within: memory)
            store = try reader.read(progress)
        } catch {
            guard case .store(let fault) = error.code, fault.code == .notSorted else { throw error }
            guard let replaced = try? ReplacedNames(in: json, within: memory) else {
                throw EtcdSnapshotError(.memoryShortage)
            }
            var reader = EtcdStoreReader(json, within: memory, replaced: replaced)
            store = try reader.read { _ in progress(0) }
        }
        return StateImage(
            store: store, term: metadata.term, index: metadata.index,
            confState: metadata.confState, clusterTime: 0)
    }

    /// Returns the bytes of a `.snap` file.
    ///
    /// - Parameter wallOffset: is added to all expirations, because etcd goes by the wall clock.
    package static func encode(_ image: StateImage, wallOffset: Int64 = 0) -> [UInt8] {
        let snapshot = Snapshot(
            data: encodeStore(image, wallOffset: wallOffset), metadata: image.metadata)
        let data = snapshot.encoded()
        let crc = UInt64(CRC32C.of(data))
        let size = WireSize.varintField(1, crc) + WireSize.bytesField(2, count: data.count)
        return [UInt8](unsafeUninitializedCapacity: size) { memory, count in
            var writer = WireWriter(UnsafeMutableRawBufferPointer(memory))
            writer.varintField(1, crc)
            data.withUnsafeBytes { writer.bytesField(2, $0) }
            precondition(writer.count == size)
            count = size
        }
    }

    /// Returns only the store's JSON.
    package static func encodeStore(_ image: StateImage, wallOffset: Int64 = 0) -> [UInt8] {
        var writer = EtcdStoreWriter(image, wallOffset: wallOffset)
        return writer.write()
    }
}

/// Why bytes are not a snapshot of etcd.
package struct EtcdSnapshotError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        case notASnapshot
        case checksum(expected: UInt64, found: UInt32)
        case json(expected: String)
        case time(String)
        case store(StoreImageError)
        case memoryShortage
    }

    package let code: Code
    /// The offset in the file, or in the JSON.
    package let offsetBytes: Int

    init(_ code: Code, offsetBytes: Int = 0) {
        (self.code, self.offsetBytes) = (code, offsetBytes)
    }

    package var description: String {
        switch code {
        case .notASnapshot: "it is not an etcd snapshot (byte \(offsetBytes))"
        case .checksum(let expected, let found):
            "its data has the checksum \(String(found, radix: 16)) instead of "
                + String(expected, radix: 16)
        case .json(let expected): "byte \(offsetBytes) of its JSON is not \(expected)"
        case .time(let text): "\(text) is not a time (byte \(offsetBytes) of its JSON)"
        case .store(let error): "\(error)"
        case .memoryShortage: "\(MemoryShortage())"
        }
    }
}

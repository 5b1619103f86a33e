internal import DataDirTools
internal import ProtoWire
internal import RaftModel
internal import Storage
internal import StorageIO

/// Rewrites the log of an exported data dir with new ids.
///
/// The frames follow `WALFormat`, without padding. The checksum rolls over all records, so every
/// record after the ids is rewritten.
struct BackupLog<Files: FileStorage> {
    private let storage: Files
    private let directory: String

    init(_ storage: Files, exported directory: String) {
        (self.storage, self.directory) = (storage, directory)
    }

    /// - Parameter target: the directory that the log goes to.
    func finish(in target: String) throws(DumpError) {
        do throws(StorageError) {
            guard let name = try storage.list(directory).first else { return }
            let old = "\(directory)/\(name)"
            let bytes = try storage.open(old, for: .reading).readAll()
            let metadata = WALMetadata(
                memberID: MemberID(.random(in: 1...UInt64(Int64.max))),
                clusterID: ClusterID(.random(in: 1...UInt64(Int64.max))))
            guard let renamed = Self.replace(metadata, in: bytes) else { return }

            let (temporary, path) = ("\(target)/\(name).tmp", "\(target)/\(name)")
            let file = try storage.open(temporary, for: .replacing)
            try file.write(renamed, at: 0)
            try file.sync()
            try storage.rename(temporary, to: path)
            try storage.syncDirectory(target)
        } catch {
            throw DumpError("\(error)")
        }
    }

    /// Returns the log with its ids replaced; nil if a frame is malformed.
    static func replace(_ metadata: WALMetadata, in bytes: [UInt8]) -> [UInt8]? {
        var result: [UInt8] = []
        result.reserveCapacity(bytes.count + 32)
        var crc = CRC32C()
        var rest = bytes[...]
        while !rest.isEmpty {
            guard rest.count >= 8 else { return nil }
            let length = rest.prefix(8).reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            rest = rest.dropFirst(8)
            guard length <= rest.count, let record = record(Array(rest.prefix(Int(length))))
            else { return nil }
            rest = rest.dropFirst(Int(length))
            let isMetadata = record.type == UInt64(WALRecordType.metadata.rawValue)
            append(record.type, isMetadata ? metadata.encoded : record.data, &crc, to: &result)
        }
        return result
    }

    private static func record(_ bytes: [UInt8]) -> (type: UInt64, data: [UInt8])? {
        bytes.withUnsafeBytes { bytes in
            var (reader, type, data) = (WireReader(bytes), UInt64(0), [UInt8]())
            do throws(WireError) {
                while let field = try reader.nextField() {
                    switch field.number {
                    case 1: type = try reader.varint(of: field)
                    case 3: data = Array(try reader.bytes(of: field))
                    default: try reader.skip(field)
                    }
                }
            } catch { return nil }
            return (type, data)
        }
    }

    private static func append(
        _ type: UInt64, _ data: [UInt8], _ crc: inout CRC32C, to log: inout [UInt8]
    ) {
        if !data.isEmpty { crc.update(data) }
        let sum = UInt64(crc.value)
        var size = WireSize.varintField(1, type) + WireSize.varintField(2, sum)
        if !data.isEmpty { size += WireSize.bytesField(3, count: data.count) }
        log += [UInt8](unsafeUninitializedCapacity: 8 + size) { memory, count in
            var writer = WireWriter(UnsafeMutableRawBufferPointer(memory))
            writer.littleEndian(UInt64(size))
            writer.varintField(1, type)
            writer.varintField(2, sum)
            if !data.isEmpty { writer.bytesField(3, data) }
            count = writer.count
        }
    }
}

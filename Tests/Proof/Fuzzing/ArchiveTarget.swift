import Storage
import StorageIO

extension FuzzTarget {
    /// An archived log segment, read through `ArchivedLog`.
    static let archive = {
        var target = FuzzTarget("archive", "a segment of an archive: an LZ4 frame") { input in
            let storage = SimulatedStorage(seed: 1)
            let name = WALSegmentName(sequence: 0, firstIndex: 0)
            let archive = LogArchive("/archive", storage: storage)
            do {
                try storage.createDirectory("/archive")
                storage.replaceContents(of: archive.path(of: name), with: Array(input))
            } catch {
                throw FuzzFinding("no archive: \(error)")
            }
            let log = ArchivedLog(logDirectory, archive: "/archive", storage: storage)
            _ = try? LogScan.run(logDirectory, storage: log) { _ in true }
            _ = try? LogReader.read(logDirectory, storage: log)
            guard
                let bytes = try? log.open("\(logDirectory)/\(name)", for: .reading).readAll()
            else {
                try requireReplaced(name, in: archive, storage)
                return false
            }
            try requireStored(name, bytes, in: archive, storage, as: input.count)
            return true
        }
        // LZ4 can expand one byte to 255, and a segment is decompressed in memory.
        (target.memoryPerByte, target.memoryBytesBeside) = (2048, 64 << 20)
        target.repair = { LZ4Repair.repair(&$0) }
        return target
    }()

    /// Checks that archiving the same segment again changes nothing.
    private static func requireStored(
        _ name: WALSegmentName, _ bytes: [UInt8], in archive: LogArchive<SimulatedStorage>,
        _ storage: SimulatedStorage, as size: Int
    ) throws(FuzzFinding) {
        do {
            try storage.createDirectory(logDirectory)
            storage.replaceContents(of: "\(logDirectory)/\(name)", with: bytes)
            let found = try archive.add(name, from: logDirectory)
            try require(found == size, "\(found) bytes archived instead of \(size)")
            // A segment with other content must not replace it.
            storage.replaceContents(of: "\(logDirectory)/\(name)", with: bytes + [0])
            let other = try? archive.add(name, from: logDirectory)
            try require(other == nil, "a segment replaced another")
        } catch {
            throw FuzzFinding("read, but not archived again: \(error)")
        }
    }

    /// Checks that an unreadable archive is replaced by the segment.
    private static func requireReplaced(
        _ name: WALSegmentName, in archive: LogArchive<SimulatedStorage>,
        _ storage: SimulatedStorage
    ) throws(FuzzFinding) {
        do {
            try storage.createDirectory(logDirectory)
            storage.replaceContents(of: "\(logDirectory)/\(name)", with: [1, 2, 3])
            _ = try archive.add(name, from: logDirectory)
            try storage.remove("\(logDirectory)/\(name)")
            let log = ArchivedLog(logDirectory, archive: archive.directory, storage: storage)
            let read = try log.open("\(logDirectory)/\(name)", for: .reading).readAll()
            try require(read == [1, 2, 3], "\(read) was archived")
        } catch {
            throw FuzzFinding("not archived in place of a damaged one: \(error)")
        }
    }
}

import RaftModel
import Storage
import StorageIO

/// Compares a member's log with the end of a folder. Entries have the ids and times of their
/// requests, so those of another history differ.
struct LogComparison<IO: FileStorage> {
    let walPath: String
    let mark: ArchiveMark
    let storage: IO

    /// Returns nil if the log or the folder lacks the entries that would tell.
    func continues(_ contents: FolderContents<IO>) -> Bool? {
        let index = contents.end.index
        guard index <= mark.point.index else { return false }
        guard let file = contents.files.last(where: { $0.kind == .log }), file.end.index == index,
            var archived = try? EntryReader(file, in: contents.folder)
        else { return nil }
        guard file.hasEntries else {
            let (own, theirs) = (checksum(at: index), archived.label.entryChecksum)
            return own == 0 || theirs == 0 ? nil : own == theirs
        }
        return try? hasLastEntries(of: &archived)
    }

    /// Returns 0 if the log does not have the entry.
    func checksum(at index: UInt64) -> UInt64 {
        var log = LogCursor(walPath, storage: storage)
        guard index > 0 else { return 0 }
        return (try? log.read(request(from: index, bytesMax: 1)))?.entries.first?.checksum ?? 0
    }

    func request(from first: UInt64, bytesMax: Int) -> LogCursor<IO>.Request {
        .init(first...mark.point.index, lastTerm: mark.header.term, bytesMax: bytesMax)
    }

    private func hasLastEntries(of archived: inout EntryReader<IO>) throws -> Bool {
        var log = LogCursor(walPath, storage: storage)
        var own: ArraySlice<Entry> = []
        while let entry = try archived.next() {
            guard entry.index + ArchiveRounds<IO>.comparedCount > archived.header.index else {
                continue
            }
            if own.isEmpty {
                own = try log.read(request(from: entry.index, bytesMax: 1 << 20)).entries[...]
            }
            guard own.popFirst() == entry else { return false }
        }
        return true
    }
}

extension Entry {
    /// 0 for an entry without data, which two histories can have at one index.
    var checksum: UInt64 { data.isEmpty ? 0 : term << 32 | UInt64(CRC32C.of(data)) }
}

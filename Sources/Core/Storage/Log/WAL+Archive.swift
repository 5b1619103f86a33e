public import StorageIO

/// A job that archives a closed segment. It can run on any thread, and its result goes back to
/// `WAL`.
public struct SegmentArchiving<IO: FileStorage>: Sendable {
    let segment: WALSegmentName
    let directory: String
    let archive: LogArchive<IO>

    /// Returns the size of the archived segment.
    public func run() -> Result<Int, ArchiveError> {
        Result { () throws(ArchiveError) in try archive.add(segment, from: directory) }
    }
}

extension WAL {
    /// The limit on released segments that wait for a failing archive. More would fill the disk.
    static var unarchivedMax: Int { 16 }

    /// See `nextArchiving`.
    package func takeArchiving() -> SegmentArchiving<IO>? {
        guard let archive = options.segmentArchive, !isArchiving, isOpen,
            let segment = closed.first(where: { $0.sequence >= archivedEnd })
        else { return nil }
        isArchiving = true
        return SegmentArchiving(
            segment: segment, directory: directory,
            archive: LogArchive(archive, storage: storage))
    }

    public func archived(
        _ result: Result<Int, ArchiveError>, by done: SegmentArchiving<IO>
    ) {
        isArchiving = false
        mayRelease = true
        isArchiveFailing = (try? result.get()) == nil
        if !isArchiveFailing { archivedEnd = done.segment.sequence + 1 }
    }

    /// Returns how many of the `count` oldest segments the archive allows to release.
    func archivedCount(ofOldest count: Int) -> Int {
        guard options.segmentArchive != nil, !isArchiveFailing || spacePressure < .tight else {
            return count
        }
        let done = closed.prefix(count).prefix { $0.sequence < archivedEnd }.count
        return max(done, count - Self.unarchivedMax)
    }
}

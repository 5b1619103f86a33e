// No program of this package archives segments. These remain for other programs until 1.0.

extension WALOptions {
    /// The directory for closed segments; nil for none.
    @available(*, deprecated, message: "Copy closed segments, or use kvd's --wal-archive.")
    public var archiveDirectory: String? {
        get { segmentArchive }
        set { segmentArchive = newValue }
    }
}

extension WAL {
    /// Returns the next segment to archive, or nil. Pass the job's result to `archived(_:by:)`;
    /// until then this returns nil.
    @available(*, deprecated, message: "Copy closed segments, or use kvd's --wal-archive.")
    public func nextArchiving() -> SegmentArchiving<IO>? { takeArchiving() }
}

extension LogArchive {
    /// Archives a closed segment of the log in `logDirectory`. Returns its compressed size.
    @available(*, deprecated, message: "Copy closed segments, or use kvd's --wal-archive.")
    public func store(
        _ segment: WALSegmentName, from logDirectory: String
    ) throws(ArchiveError) -> Int {
        try add(segment, from: logDirectory)
    }
}

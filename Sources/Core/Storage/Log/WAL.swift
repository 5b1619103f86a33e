public import RaftModel
public import StorageIO

public struct WALOptions: Sendable {
    /// A segment has at most this size. On a disk with little free space it is smaller.
    public var segmentBytes = StorageDefaults.segmentBytes
    /// Whether new segments are filled with zeros before use. A sync of blocks that were written
    /// before is up to 40 % faster than a sync of preallocated blocks. A log that grows
    /// beyond its first segment in large batches gets no zeros, nor does one under copy-on-write.
    public var writesZerosAhead = true
    /// How many released segments are kept for reuse. Their blocks are allocated and written
    /// already.
    public var recycledSegmentsMax = 2
    /// `--max-wals`: how many segment files are kept, released ones included; 0 for all.
    public var segmentFilesMax = 5
    /// Whether a file is reserved for a full disk.
    public var keepsReserve = true
    /// See `archiveDirectory`.
    package var segmentArchive: String?
    /// Pause after a failure of the archive.
    var archiveRetryAfter = Duration.seconds(30)
    /// Pause before a retry on a full disk.
    var retryAfter = Duration.seconds(1)

    public init() {}
}

/// The write-ahead log, open for appending.
///
/// `append` collects a batch in memory, `write` puts it into the file, and `sync` makes it durable.
/// Each batch begins with a sync marker (`WALMarker`). After a crash a batch is there as a whole or
/// not at all. Not thread-safe: `LogWriter` gives it a thread.
///
/// After any error but `.tooLong` the log is closed, because the state of the disk is unknown.
/// Later calls throw the same error.
public final class WAL<IO: FileStorage> {
    let storage: IO
    let directory: String
    let options: WALOptions
    public let metadata: WALMetadata

    /// The current segment, locked, or the error that closed the log.
    var file: Result<IO.File, WALError>
    public internal(set) var segment: WALSegmentName
    /// A batch that would end after this begins a new segment.
    var capacityBytes: Int
    var buffer: BatchBuffer
    /// End of the last written batch in the segment.
    public internal(set) var writtenBytes: Int
    /// End of the synced bytes in the segment.
    public internal(set) var durableBytes: Int
    /// End of the bytes that a written marker declares durable.
    package internal(set) var markedBytes = 0
    /// The last saved index. A snapshot record can be ahead of the entries.
    public internal(set) var lastIndex: UInt64
    /// The last written state.
    public internal(set) var hardState: HardState
    /// The state for the batch in the buffer. It goes after the entries.
    private var pendingState: HardState?
    var preparation = PreparationState<IO>.none
    var preparationCount = 0
    /// The batches since the last preparation.
    var batchSizes = BatchSizes()

    /// The earlier segments in the directory, oldest first.
    var closed: [WALSegmentName]
    /// Paths of released segments, for reuse.
    var recycled: [String] = []
    var releasedIndex: UInt64 = 0
    /// Whether more segments may be releasable since the last `nextRelease`.
    var mayRelease = false
    var isReleasing = false
    /// Whether the disk has too little space for segments of full size.
    var isShortOfSpace = false
    /// Set by the owner, which knows what its snapshots need.
    var spacePressure = SpacePressure.none

    /// Segments before this number are archived, or were released unarchived.
    var archivedEnd: UInt64 = 0
    var isArchiving = false
    var isArchiveFailing = false

    var reserve = ReserveState.missing
    /// The space that the reserve has freed for writes, and has not got back.
    var lentBytes = 0
    /// A torn write that the recovery had no space to clear. It is cleared before the next batch.
    var uncleared: Range<Int>?
    /// Called when a call fails on a full disk and the log stays open.
    package var noteOutOfSpace: ((StorageError) -> Void)?
    /// Called when the disk is full and the reserve is used up. It waits, and returns whether to
    /// try again. It must not append, write or sync.
    package var waitForSpace: (() -> Bool)?

    init(
        storage: IO, directory: String, options: WALOptions, metadata: WALMetadata,
        file: IO.File, position: LogPosition, closed: [WALSegmentName] = [],
        lastIndex: UInt64, hardState: HardState
    ) {
        precondition(options.segmentBytes >= WALFormat.pageBytes)
        self.storage = storage
        self.directory = directory
        self.options = options
        self.metadata = metadata
        self.file = .success(file)
        segment = position.segment
        capacityBytes = options.segmentBytes
        buffer = BatchBuffer(rolling: position.rolling)
        writtenBytes = position.endBytes
        durableBytes = position.endBytes
        self.closed = closed
        self.lastIndex = lastIndex
        self.hardState = hardState
    }

    /// The largest size of an encoded entry without its data.
    private static var entryFieldBytesMax: Int { 2 + 11 + 11 + 11 }

    /// Adds entries and a state to the batch. The entries come first, because the state may commit
    /// them.
    ///
    /// `entries` replace everything from `entries[0].index` on. `hardState` is nil if unchanged.
    /// Throws `.tooLong` without adding anything.
    public func append(hardState: HardState?, entries: [Entry]) throws(WALError) {
        try checkOpen()
        var (last, bytes, largest) = (lastIndex, 0, 0)
        // A span does not retain the data of each element, as an array's iterator does.
        let span = entries.span
        for i in span.indices {
            let index = span[i].index
            precondition(index <= last + 1, "entry \(index) after \(last)")
            last = index
            bytes += span[i].data.count
            largest = max(largest, span[i].data.count)
        }
        guard largest <= WALFormat.recordBytesMax - Self.entryFieldBytesMax else {
            let dataBytes = largest + Self.entryFieldBytesMax
            let code = WALError.Code.tooLong(bytes: dataBytes, limit: WALFormat.recordBytesMax)
            throw WALError(code, file: path, offsetBytes: writtenBytes)
        }
        let overheadBytes = Self.entryFieldBytesMax + WALFormat.overheadBytesMax
        try begin(roomFor: bytes + entries.count * overheadBytes)
        buffer.add(entries)
        batchSizes.add(entryCount: entries.count)
        lastIndex = last
        if let hardState, !hardState.isEmpty { pendingState = hardState }
    }

    /// Adds a snapshot record to the batch. The snapshot must be durable.
    public func append(_ snapshot: WALSnapshotRecord) throws(WALError) {
        try checkOpen()
        let data = snapshot.encoded
        try begin(roomFor: data.count + WALFormat.overheadBytesMax)
        buffer.add(.snapshot, data)
        lastIndex = max(lastIndex, snapshot.index)
    }

    /// Number of segments in the directory.
    package var segmentCount: Int { closed.count + 1 }

    /// Size of the batch that is not written yet.
    public var bufferedBytes: Int { buffer.count }

    /// Writes the batch without making it durable.
    public func write() throws(WALError) {
        let file = try file.get()
        guard !buffer.isEmpty else { return }
        if let pendingState {
            buffer.add(pendingState)
            hardState = pendingState
            self.pendingState = nil
        }
        buffer.seal()
        // One large write is faster than several small ones. It can be repeated, because the last
        // sync did not include it.
        try attempt(waitingForSpace: true) { () throws(StorageError) in
            try file.write(buffer.paddedBytes(writtenAt: writtenBytes), at: writtenBytes)
        }
        writtenBytes += buffer.count
        batchSizes.addBatch(bytes: buffer.count)
        markedBytes = durableBytes
        buffer.clear()
    }

    /// Writes the batch, and makes everything durable.
    public func sync() throws(WALError) {
        try write()
        guard durableBytes < writtenBytes else { return }
        let file = try file.get()
        try attempt { () throws(StorageError) in try file.sync() }
        durableBytes = writtenBytes
    }

    /// Whether a written marker covers everything that is durable.
    package var isMarked: Bool { !isOpen || markedBytes >= durableBytes }

    /// Writes a marker if the last sync has none yet. Call it when the log is idle.
    public func markIdle() throws(WALError) {
        try checkOpen()
        guard buffer.isEmpty, !isMarked else { return }
        try begin(roomFor: 0)
        try write()
    }

    /// Makes everything durable, with a marker that says so. Closes the log and releases its lock,
    /// even if it throws.
    public func close() throws(WALError) {
        try sync()
        try begin(roomFor: 0)
        try sync()
        file = .failure(WALError(.closed, file: path, offsetBytes: writtenBytes))
    }

    var isOpen: Bool { if case .success = file { true } else { false } }

    private func checkOpen() throws(WALError) { _ = try file.get() }

    private var path: String { "\(directory)/\(segment)" }

    /// Begins a batch if there is none, in a new segment if this one has too little room.
    private func begin(roomFor size: Int) throws(WALError) {
        if let uncleared { try clearLate(uncleared) }
        let frames = size + WALFormat.overheadBytesMax * 2 + WALMarker.sizeBytes + 64
        let end = writtenBytes + buffer.count + frames
        if end > capacityBytes, writtenBytes > WALFormat.pageBytes / 2 {
            try write()
            try cut()
        }
        guard buffer.isEmpty else { return }
        buffer.begin(
            WALMarker(
                sequence: segment.sequence, offset: UInt64(writtenBytes),
                durable: UInt64(durableBytes)))
    }

    /// Runs calls to the disk. An error closes the log. With `waitingForSpace` a full disk does
    /// not: the calls are repeated if `waitForSpace` says so.
    func attempt<Result>(
        waitingForSpace: Bool = false, _ body: () throws(StorageError) -> Result
    ) throws(WALError) -> Result {
        while true {
            do throws(StorageError) { return try body() } catch {
                if waitingForSpace, mayWaitForSpace(error) { continue }
                throw close(error)
            }
        }
    }

    /// Returns whether to repeat a call that failed on a full disk.
    func mayWaitForSpace(_ error: StorageError) -> Bool {
        // A failed sync may have lost data, so it must not be repeated.
        guard error.isOutOfSpace, error.operation != .sync, error.operation != .syncDirectory
        else { return false }
        guard let waitForSpace else { return false }
        noteOutOfSpace?(error)
        return lendFromReserve() || waitForSpace()
    }

    func close(_ error: StorageError) -> WALError {
        let failure = WALError(.storage(error), file: path, offsetBytes: writtenBytes)
        file = .failure(failure)
        return failure
    }
}

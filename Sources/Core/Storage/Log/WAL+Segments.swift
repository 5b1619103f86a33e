import RaftModel
import StorageIO

/// A position in a log where appending can continue.
struct LogPosition: Equatable, Sendable {
    var segment: WALSegmentName
    var endBytes: Int
    var rolling: CRC32C
}

extension WAL {
    /// Creates a log in an existing directory without one.
    public static func create(
        in directory: String, storage: IO, metadata: WALMetadata, options: WALOptions = .init()
    ) throws(WALError) -> WAL {
        let segment = WALSegmentName(sequence: 0, firstIndex: 0)
        let names = try rethrowing(directory) { () throws(StorageError) in
            try storage.list(directory)
        }
        guard !names.contains(where: { WALSegmentName($0) != nil }) else {
            throw WALError(.exists, file: directory)
        }
        let path = "\(directory)/\(WALSegmentName.hexDigits(0)).tmp"
        let preparation = SegmentPreparation(
            storage: storage, path: path, size: .segment(options.segmentBytes),
            source: .fresh(writesZeros: options.writesZerosAhead))
        let prepared = try rethrowing(path) { () throws(StorageError) in try preparation.run() }
        let wal = WAL(
            storage: storage, directory: directory, options: options, metadata: metadata,
            file: prepared.file,
            position: LogPosition(segment: segment, endBytes: 0, rolling: CRC32C()),
            lastIndex: 0, hardState: .empty)
        try wal.adopt(prepared, as: segment)
        return wal
    }

    /// Begins a new segment. All batches must be written.
    func cut() throws(WALError) {
        precondition(buffer.isEmpty, "a batch cannot span segments")
        let file = try file.get()
        try attempt(waitingForSpace: true) { () throws(StorageError) in
            // A segment that ends with its data needs no end mark.
            try file.truncate(sizeBytes: writtenBytes)
            try file.sync()
        }
        durableBytes = writtenBytes
        let prepared = try takePrepared()
        let next = WALSegmentName(sequence: segment.sequence + 1, firstIndex: lastIndex + 1)
        let old = segment
        try adopt(prepared, as: next)
        closed.append(old)
        mayRelease = true
    }

    /// Writes the head of a segment into a prepared file, and gives the file its name.
    private func adopt(
        _ prepared: PreparedSegment<IO>, as next: WALSegmentName
    ) throws(WALError) {
        let file = prepared.file
        buffer.begin(
            WALMarker(
                sequence: next.sequence, offset: 0, durable: UInt64(prepared.oldDataEnd)))
        buffer.add(.metadata, metadata.encoded)
        if next.sequence == 0 {
            buffer.add(.snapshot, WALSnapshotRecord.none.encoded)
        } else if !hardState.isEmpty {
            buffer.add(hardState)
        }
        buffer.seal()
        let target = "\(directory)/\(next)"
        try attempt(waitingForSpace: true) { () throws(StorageError) in
            try file.write(buffer.paddedBytes(writtenAt: 0), at: 0)
        }
        try attempt { () throws(StorageError) in try file.sync() }
        try attempt(waitingForSpace: true) { () throws(StorageError) in
            try storage.rename(prepared.path, to: target)
        }
        if reserve == .taken { reserve = .missing }
        let renamed = try attempt { () throws(StorageError) in
            try storage.syncDirectory(directory)
            // Opened under its new name, for error messages.
            return try storage.open(target, for: .updating)
        }
        try attempt { () throws(StorageError) in try renamed.lockExclusively() }
        self.file = .success(renamed)
        segment = next
        setCapacity(prepared.sizeBytes)
        writtenBytes = buffer.count
        durableBytes = buffer.count
        markedBytes = 0
        buffer.clear()
    }

    /// Sets the segment's size to what the disk has space for.
    func setCapacity(_ sizeBytes: Int) {
        capacityBytes = min(sizeBytes, options.segmentBytes)
        isShortOfSpace = capacityBytes < options.segmentBytes / 4
    }

    // MARK: Preparing the next segment

    /// Returns the job that prepares the next segment, or nil. Pass its result to
    /// `prepared(_:by:)`; until then this returns nil.
    public func nextPreparation() -> SegmentPreparation<IO>? {
        guard wantsPreparation else { return nil }
        preparation = .underWay
        let paysOff = batchSizes.areSmall
        batchSizes = BatchSizes()
        return makePreparation(writesZeros: options.writesZerosAhead && paysOff)
    }

    var wantsPreparation: Bool {
        guard case .none = preparation, isOpen else { return false }
        return writtenBytes > capacityBytes / 2
    }

    /// Accepts a prepared segment, or nil if the job failed. The next cut then prepares one itself.
    public func prepared(_ segment: PreparedSegment<IO>?, by _: SegmentPreparation<IO>) {
        preparation = segment.map { .done($0) } ?? .none
    }

    private func makePreparation(writesZeros: Bool) -> SegmentPreparation<IO> {
        if !recycled.isEmpty {
            return SegmentPreparation(
                storage: storage, path: recycled.removeFirst(),
                size: .segment(options.segmentBytes), source: .recycled)
        }
        preparationCount += 1
        return SegmentPreparation(
            storage: storage,
            path: "\(directory)/\(WALSegmentName.hexDigits(UInt64(preparationCount))).tmp",
            size: .segment(options.segmentBytes), source: .fresh(writesZeros: writesZeros))
    }

    private func takePrepared() throws(WALError) -> PreparedSegment<IO> {
        while true {
            if case .done(let segment) = preparation {
                preparation = .none
                if (try? segment.file.isAtPath()) != false { return segment }
            }
            // The preparation is late. Filling the file with zeros would take too long now.
            let preparation = makePreparation(writesZeros: false)
            do throws(StorageError) { return try preparation.run() } catch {
                if case .recycled = preparation.source { continue }
                if error.isOutOfSpace, let reserve = try takeReserve(error) { return reserve }
                // The file is removed and held no data, so its sync counts as its allocation.
                var cause = error
                if cause.operation == .sync { cause.operation = .preallocate }
                guard mayWaitForSpace(cause) else { throw close(error) }
            }
        }
    }

    static func rethrowing<Result>(
        _ path: String, _ body: () throws(StorageError) -> Result
    ) throws(WALError) -> Result {
        do throws(StorageError) { return try body() } catch {
            throw WALError(.storage(error), file: path)
        }
    }
}

internal import ProtoWire
package import RaftModel
package import StorageIO

/// Reads committed entries from the segments of a log that is being written. It blocks on the disk.
///
/// The first read follows the log to its end and builds an `EntryMap`, because any later record can
/// replace an entry. Further reads only extend the map. No wrong entry is returned:
///
///     danger                              check
///     rot                                 the crc of each record and batch, at every read
///     a segment was reused meanwhile      each marker names its segment and offset
///     a segment or its end is missing     the crc continues from segment to segment
///     rot passes for the end of the log   the map must have the caller's last entry with its term,
///                                         which by Raft's log matching proves all earlier ones
///
/// Records that an etcd wrote are never returned. They can hold commands of the v3 API, which only
/// a member with etcd's database may skip.
package struct LogCursor<IO: FileStorage>: Sendable {
    /// Durable, committed entries that the caller wants.
    package struct Request: Sendable {
        package var indices: ClosedRange<UInt64>
        /// The term of the last of them.
        package var lastTerm: UInt64
        /// The read ends with the entry that reaches this size.
        package var bytesMax: Int
        /// The first read fails with `.tooLong` if the records from the first wanted entry through
        /// `index` have more than `bytes`.
        package var limit: (index: UInt64, bytes: Int)?

        package init(_ indices: ClosedRange<UInt64>, lastTerm: UInt64, bytesMax: Int) {
            precondition(indices.lowerBound > 0, "the first entry has index 1")
            (self.indices, self.lastTerm, self.bytesMax) = (indices, lastTerm, bytesMax)
        }
    }

    private let storage: IO
    private let directory: String
    private let isCancelled: @Sendable () -> Bool
    private var map = EntryMap()
    /// The map is proved up to this index.
    private var provedIndex: UInt64 = 0
    /// The end of the records in the map, or nil before the first read.
    private var end: (segment: WALSegmentName, offset: Int, crc: CRC32C?)?

    /// - Parameter isCancelled: is asked before each segment.
    package init(
        _ directory: String, storage: IO, isCancelled: @escaping @Sendable () -> Bool = { false }
    ) {
        (self.directory, self.storage, self.isCancelled) = (directory, storage, isCancelled)
    }

    /// Returns the first entries of the request, at least one, and the term of the entry before
    /// them. The cursor must not be used after an error.
    package mutating func read(
        _ request: Request
    ) throws(LogCursorError) -> (entries: [Entry], previousTerm: UInt64) {
        let first = request.indices.lowerBound
        if map.firstIndex.map({ $0 >= first }) ?? true {
            (map, provedIndex, end) = (EntryMap(), 0, nil)
        }
        if first > provedIndex { try extendMap(for: request) }
        guard let previousTerm = map.term(at: first - 1) else { throw .gone }
        map.forget(before: first)
        let last = min(provedIndex, request.indices.upperBound)
        return (try entries(first...last, bytesMax: request.bytesMax), previousTerm)
    }

    // MARK: The map

    private mutating func extendMap(for request: Request) throws(LogCursorError) {
        let limit = end == nil ? request.limit : nil
        let segments = try segmentsToMap(from: request.indices.lowerBound - 1)
        var replay = MapReplay(
            map: map, segment: segments[0], firstCounted: request.indices.lowerBound, limit: limit)
        for segment in segments {
            guard !isCancelled() else { throw .gone }
            try scan(segment, isLast: segment == segments.last, &replay)
        }
        map = replay.map
        let last = request.indices.upperBound
        guard map.term(at: last) == request.lastTerm else {
            guard let known = map.firstIndex, known <= last else { throw .gone }
            let path = "\(directory)/\(replay.segment)"
            throw .damaged("\(path) ends at offset \(end?.offset ?? 0), before entry \(last)")
        }
        provedIndex = last
    }

    /// Returns at least one segment.
    private func segmentsToMap(from index: UInt64) throws(LogCursorError) -> [WALSegmentName] {
        let all: [WALSegmentName]
        do throws(StorageError) {
            all = try storage.list(directory).compactMap { WALSegmentName($0) }
        } catch {
            throw LogCursorError(error)
        }
        let first = all.lastIndex { name in
            end.map { $0.segment == name } ?? (name.firstIndex <= index)
        }
        guard let first else { throw .gone }
        return Array(all[first...])
    }

    private mutating func scan(
        _ segment: WALSegmentName, isLast: Bool, _ replay: inout MapReplay
    ) throws(LogCursorError) {
        var scanner = try makeScanner(segment, crc: end?.crc)
        if let end, end.segment == segment { scanner.skip(to: end.offset) }
        replay.begin(segment)
        defer { end = (segment, scanner.offset, scanner.knownCRC ?? end?.crc) }
        let stop: SegmentScanner.Stop
        do throws(StorageError) { stop = try scanner.run(&replay) } catch {
            // The writer cuts the file to its data when it begins the next one.
            if isLast { return }
            throw LogCursorError(error)
        }
        switch stop {
        case .enough: throw .tooLong
        case .end, .bad(.zeros): break
        // The rest is unwritten, is being written, or holds the old data of a reused file.
        case .bad where isLast: break
        case .bad, .refused: throw damage(stop, scanner, segment)
        }
    }

    // MARK: The entries

    private func entries(
        _ indices: ClosedRange<UInt64>, bytesMax: Int
    ) throws(LogCursorError) -> [Entry] {
        var replay = RunReplay(next: indices.lowerBound, roomBytes: max(1, bytesMax))
        var open: (segment: WALSegmentName, scanner: SegmentScanner)?
        while replay.next <= indices.upperBound, replay.roomBytes > 0 {
            guard let (run, lastIndex) = map.run(at: replay.next) else { throw .gone }
            let segment = run.position.segment
            let kept = open?.segment == segment ? open?.scanner : nil
            var scanner: SegmentScanner
            if let kept { scanner = kept } else { scanner = try makeScanner(segment, crc: nil) }
            scanner.skip(to: run.position.batchOffset)
            replay.begin(run, through: min(lastIndex, indices.upperBound))
            let stop: SegmentScanner.Stop
            do throws(StorageError) { stop = try scanner.run(&replay) } catch {
                throw LogCursorError(error)
            }
            guard stop == .enough else { throw damage(stop, scanner, segment) }
            open = (segment, scanner)
        }
        return replay.entries
    }

    private func makeScanner(
        _ segment: WALSegmentName, crc: CRC32C?
    ) throws(LogCursorError) -> SegmentScanner {
        do throws(StorageError) {
            let file = try storage.open("\(directory)/\(segment)", for: .reading)
            return SegmentScanner(try SegmentWindow(file), sequence: segment.sequence, rolling: crc)
        } catch {
            throw LogCursorError(error)
        }
    }

    private func damage(
        _ stop: SegmentScanner.Stop, _ scanner: SegmentScanner, _ segment: WALSegmentName
    ) -> LogCursorError {
        let path = "\(directory)/\(segment)"
        // A file loses its name before it is reused.
        guard (try? storage.kind(of: path)) != nil else { return .gone }
        let reason = if case .bad(let reason) = stop { "\(reason)" } else { "a misplaced record" }
        return .damaged("\(path), offset \(scanner.offset): \(reason)")
    }
}

/// Why a `LogCursor` returns no entries.
package enum LogCursorError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The segments are released, a snapshot replaced the entries, or an etcd wrote them.
    case gone
    /// See `LogCursor.Request.limit`.
    case tooLong
    case damaged(String)

    init(_ error: StorageError) { self = error.isMissing ? .gone : .damaged("\(error)") }

    package var description: String {
        switch self {
        case .gone: "the log on disk does not reach back so far"
        case .tooLong: "the log from there on is larger than a snapshot"
        case .damaged(let text): "the log on disk is damaged (\(text))"
        }
    }
}

/// Adds the records of segments to an `EntryMap`.
private struct MapReplay: RecordReplay {
    var map: EntryMap
    var segment: WALSegmentName
    let firstCounted: UInt64
    var limit: (index: UInt64, bytes: Int)?
    /// The offsets of the current batch.
    var batch = 0..<0

    var indices: ClosedRange<UInt64>? { nil }
    var isDone: Bool { limit.map { $0.bytes < 0 } ?? false }
    var silent: MapReplay { self }

    mutating func begin(_ segment: WALSegmentName) { (self.segment, batch) = (segment, 0..<0) }

    mutating func apply(_ frame: WALFrame, at offset: Int, number: Int) -> WALError.Code? {
        if frame.type == .crc, let marker = WALMarker.decode(frame.data) {
            batch = offset..<offset + frame.sizeBytes + Int(marker.bytes)
        }
        guard batch.contains(offset) else {
            map.removeAll()
            return nil
        }
        do throws(WireError) {
            if frame.type == .snapshot { map.add(try WALSnapshotRecord.decode(frame.data)) }
            if frame.type == .entry { add(try EntryView(frame.data), frame, at: offset) }
            return nil
        } catch {
            return .corrupt(.message)
        }
    }

    private mutating func add(_ entry: EntryView, _ frame: WALFrame, at offset: Int) {
        let position = EntryMap.Position(
            segment: segment, batchOffset: batch.lowerBound, offset: offset)
        map.add(entryAt: entry.index, term: entry.term, position)
        if let last = limit?.index, entry.index >= firstCounted, entry.index <= last {
            limit?.bytes -= frame.sizeBytes
        }
    }
}

/// Collects consecutive entries, one run after the other.
private struct RunReplay: RecordReplay {
    var next: UInt64
    var roomBytes: Int
    var entries: [Entry] = []
    /// The offset of the run's first record, its term, and the last wanted index.
    var run: (offset: Int, term: UInt64, lastIndex: UInt64) = (0, 0, 0)

    var indices: ClosedRange<UInt64>? { nil }
    var isDone: Bool { next > run.lastIndex || roomBytes <= 0 }
    var silent: RunReplay { self }

    mutating func begin(_ run: EntryMap.Run, through lastIndex: UInt64) {
        self.run = (run.position.offset, run.term, lastIndex)
    }

    mutating func apply(_ frame: WALFrame, at offset: Int, number: Int) -> WALError.Code? {
        guard frame.type == .entry, offset >= run.offset else { return nil }
        guard let entry = try? EntryView(frame.data), entry.index <= next, entry.term == run.term
        else { return .corrupt(.message) }
        guard entry.index == next else { return nil }
        entries.append(entry.entry)
        next += 1
        roomBytes -= frame.sizeBytes
        return nil
    }
}

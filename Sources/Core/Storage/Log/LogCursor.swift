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

    /// The position of a reader within a request. It keeps one segment open, with its buffer.
    package struct Pass {
        /// The index of the next entry.
        package fileprivate(set) var next: UInt64
        fileprivate let lastIndex: UInt64
        fileprivate var roomBytes: Int
        fileprivate(set) var open: (segment: WALSegmentName, scanner: SegmentScanner)?

        fileprivate init(_ request: Request, _ provedIndex: UInt64) {
            (next, roomBytes) = (request.indices.lowerBound, max(1, request.bytesMax))
            lastIndex = min(provedIndex, request.indices.upperBound)
        }

        package var isAtEnd: Bool { next > lastIndex || roomBytes <= 0 }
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
        let previousTerm = try prove(request.indices.lowerBound, of: request)
        var (pass, entries) = (Pass(request, provedIndex), [Entry]())
        while !pass.isAtEnd { try advance(&pass) { entries.append($0.entry) } }
        return (entries, previousTerm)
    }

    /// Begins a pass over all entries of the request, for a reader that needs no copies of them.
    /// The cursor must not be used after an error.
    package mutating func pass(_ request: Request) throws(LogCursorError) -> Pass {
        _ = try prove(request.indices.upperBound, of: request)
        return Pass(request, provedIndex)
    }

    /// Shows the next entries of the pass: some hundred KB of them, and at least one.
    package func advance(
        _ pass: inout Pass, _ visit: (EntryView) -> Void
    ) throws(LogCursorError) {
        guard let (run, lastIndex) = map.run(at: pass.next) else { throw .gone }
        let segment = run.position.segment
        let kept = pass.open.take().flatMap { $0.segment == segment ? $0.scanner : nil }
        var scanner = if let kept { kept } else { try makeScanner(segment, crc: nil) }
        scanner.skip(to: run.position.batchOffset)
        let stop: SegmentScanner.Stop
        do throws(StorageError) {
            stop = try withoutActuallyEscaping(visit) { visit throws(StorageError) in
                var replay = RunReplay(
                    run: run, next: pass.next, lastIndex: min(lastIndex, pass.lastIndex),
                    roomBytes: pass.roomBytes, visit: visit)
                defer { (pass.next, pass.roomBytes) = (replay.next, replay.roomBytes) }
                return try scanner.run(&replay)
            }
        } catch {
            throw LogCursorError(error)
        }
        guard stop == .enough else { throw damage(stop, scanner, segment) }
        pass.open = (segment, scanner)
    }

    // MARK: The map

    /// Proves the map from the request's first entry through `index`. Returns the term before them.
    private mutating func prove(
        _ index: UInt64, of request: Request
    ) throws(LogCursorError) -> UInt64 {
        let first = request.indices.lowerBound
        if map.firstIndex.map({ $0 >= first }) ?? true {
            (map, provedIndex, end) = (EntryMap(), 0, nil)
        }
        if index > provedIndex { try extendMap(for: request) }
        guard let previousTerm = map.term(at: first - 1) else { throw .gone }
        map.forget(before: first)
        return previousTerm
    }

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

    // MARK: Segments

    private func makeScanner(
        _ segment: WALSegmentName, crc: CRC32C?
    ) throws(LogCursorError) -> SegmentScanner {
        do throws(StorageError) {
            let file = try storage.open("\(directory)/\(segment)", for: .reading)
            let window = try SegmentWindow(file, holdsBatches: false)
            return SegmentScanner(window, sequence: segment.sequence, rolling: crc)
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

    /// The process lacks descriptors or memory for now.
    case shortage(String)

    init(_ error: StorageError) {
        self =
            error.isShortage
            ? .shortage("\(error)") : error.isMissing ? .gone : .damaged("\(error)")
    }

    package var description: String {
        switch self {
        case .gone: "the log on disk starts after that entry"
        case .tooLong: "the log from there on is larger than a snapshot"
        case .shortage(let text): "the log on disk cannot be read now (\(text))"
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

/// Shows the entries of one run.
private struct RunReplay: RecordReplay {
    let run: EntryMap.Run
    var next: UInt64
    let lastIndex: UInt64
    var roomBytes: Int
    let visit: (EntryView) -> Void

    var indices: ClosedRange<UInt64>? { nil }
    var isDone: Bool { next > lastIndex || roomBytes <= 0 }
    var silent: RunReplay { self }

    mutating func apply(_ frame: WALFrame, at offset: Int, number: Int) -> WALError.Code? {
        guard frame.type == .entry, offset >= run.position.offset else { return nil }
        guard let entry = try? EntryView(frame.data), entry.index <= next, entry.term == run.term
        else { return .corrupt(.message) }
        guard entry.index == next else { return nil }
        visit(entry)
        next += 1
        roomBytes -= frame.sizeBytes
        return nil
    }
}

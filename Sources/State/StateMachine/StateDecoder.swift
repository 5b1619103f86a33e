import Cluster
package import Platform
import V2Store
package import RaftModel

/// Decodes the output of `StateEncoder` from pieces of any size.
///
/// Throws on invalid bytes and never traps. Takes memory for the state and one incomplete part.
///
/// With a pool, the caller's thread only parses, allocates and links. The pool copies and hashes
/// the values of each piece meanwhile, and its results are taken in the order of the pieces. So the
/// state does not depend on the threads. The decoder then also holds two pieces for each thread.
package struct StateDecoder: ~Copyable {
    fileprivate enum Stage {
        case magic, start, v3, tree, events, end, done
    }

    /// A directory or a lease can have a few bytes, so the memory also goes by the parts' number.
    private static let unmeasuredPartCount = 1024

    private let memory: MemoryCeiling
    private var partsUntilMeasurement = unmeasuredPartCount
    private var builder: StoreImageBuilder?
    private var stage = Stage.magic
    private var v3 = V3View.off
    private var v3Reader: V3PartReader?
    private var v3Comparison: V3Comparison?
    private let earlierV3: V3View?
    private var statistics = StoreStatistics()
    private var history = ClusterHistory.inherited
    private var storeIndex: UInt64 = 0
    private var counted: (nodes: UInt64, events: UInt64) = (0, 0)
    private var announced: (nodes: UInt64, events: UInt64) = (0, 0)
    private var lastEvent: UInt64 = 0
    /// The beginning of an incomplete part.
    private var leftover: [UInt8] = []
    /// The offset of `leftover` in the stream.
    private var offset: UInt64 = 0

    private var jobs: JobQueue<DecodingJob>?
    /// Keeps the piece valid that is being decoded.
    private var owner: AnyObject?
    /// Where the open batch has begun in the stream; nil if there is none.
    private var batchOffset: UInt64?

    /// - Parameters:
    ///   - earlier: a state whose keys are used in place of equal new ones.
    ///   - memory: the caller reports the size of each piece to it.
    package init(
        sharing earlier: ReadView? = nil, pool: WorkerPool? = nil,
        within memory: MemoryCeiling = .unlimited
    ) {
        self.memory = memory
        jobs = pool.map { JobQueue(on: $0) { $0.run() } }
        builder = StoreImageBuilder(sharing: earlier?.v2Tree)
        earlierV3 = earlier?.v3
    }

    /// Returns a decoder that keeps nothing, and throws if the stream differs from `image`. End it
    /// with `finishComparison`.
    package static func comparing(with image: StateImage) -> StateDecoder {
        var decoder = StateDecoder()
        decoder.builder = .comparing(with: image.store)
        decoder.v3Comparison = V3Comparison(with: image.v3)
        return decoder
    }

    /// Throws unless the incomplete part can be decoded with the next `count` bytes. Its buffer
    /// grows first, because the old buffer can stay resident.
    package mutating func prepare(for count: Int) throws(MemoryShortage) {
        if leftover.count + min(count, leftover.count) > leftover.capacity {
            try memory.requireStep(leftover.count)
            leftover.reserveCapacity(2 * leftover.count)
        }
        try memory.requireStep(leftover.count)
    }

    /// Decodes the next bytes of the stream.
    ///
    /// - Parameter owner: an object that keeps `bytes` valid. The decoder holds it for as long as
    ///   the pool reads them. Without it, this thread copies the values.
    package mutating func append(
        _ bytes: UnsafeRawBufferPointer, keptBy owner: AnyObject? = nil
    ) throws(StateError) {
        self.owner = owner
        defer { self.owner = nil }
        var start = 0
        while !leftover.isEmpty, start < bytes.count {
            start += try completeLeftover(with: UnsafeRawBufferPointer(rebasing: bytes[start...]))
        }
        start += try decodeParts(
            UnsafeRawBufferPointer(rebasing: bytes[start...]), isKept: owner != nil)
        leftover.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[start...]))
        try startJob()
    }

    /// Doubles the incomplete part and tries it again, so that most of `bytes` need no copy.
    /// Returns how many of them it used.
    private mutating func completeLeftover(
        with bytes: UnsafeRawBufferPointer
    ) throws(StateError) -> Int {
        var joined = exchange(&leftover, with: [])
        let (known, added) = (joined.count, min(bytes.count, max(joined.count, 256)))
        joined.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[..<added]))
        let used = try joined.withUnsafeBufferPointer { buffer throws(StateError) in
            try decodeParts(UnsafeRawBufferPointer(buffer), isKept: false)
        }
        guard used == 0 else { return used - known }
        leftover = joined
        return added
    }

    /// Decodes all complete parts, and returns their size.
    private mutating func decodeParts(
        _ bytes: UnsafeRawBufferPointer, isKept: Bool
    ) throws(StateError) -> Int {
        var start = 0
        while start < bytes.count {
            var reader = PieceReader(bytes, from: start, isKept: isKept)
            try part(&reader)
            guard !reader.isBad else { throw error(.badNumber, start) }
            if reader.isShort { break }
            start = reader.offset
            partsUntilMeasurement -= 1
            if partsUntilMeasurement == 0 { try reportParts() }
        }
        offset += UInt64(start)
        return start
    }

    private mutating func reportParts() throws(StateError) {
        partsUntilMeasurement = Self.unmeasuredPartCount
        let bytes = Self.unmeasuredPartCount * MemberState.nodeBytes
        do { try memory.advance(bytes / MemoryCeiling.growthMax) } catch {
            throw self.error(.memoryShortage)
        }
    }

    private func error(_ code: StateError.Code, _ place: Int = 0) -> StateError {
        StateError(code: code, offsetBytes: offset + UInt64(place))
    }

    /// Decodes one part, or nothing if it is incomplete.
    private mutating func part(_ reader: inout PieceReader) throws(StateError) {
        let place = reader.offset
        guard stage != .magic else { return try magic(&reader) }
        guard stage != .done else { throw error(.trailingBytes, place) }
        if stage == .start, let v3Comparison { return try compareV3(&reader, v3Comparison) }
        let raw = reader.byte()
        guard let part = StateFormat.Part(rawValue: raw) else {
            throw error(.unknownPart(raw), place)
        }
        if stage == .start, part.stage == .tree { stage = .tree }
        guard part.stage == stage else { throw error(.outOfOrder, place) }
        if jobs != nil { try prepareBatch(for: part) }
        guard stage != .start, stage != .v3 else { return try readV3(part, &reader, place) }
        do throws(StoreImageError) {
            switch part {
            case .file: try file(&reader)
            case .directory: try directory(&reader)
            case .close: try builder?.close()
            case .treeEnds:
                try builder?.endTree()
                stage = .events
            case .event: try event(&reader)
            case .dropped: readDropped(&reader)
            case .statistics: readStatistics(&reader)
            case .end: readEnd(&reader)
            case .v3Begins, .version, .deletion, .lease, .alarm, .user, .role, .v3Ends, .sharedLog:
                break
            }
        } catch {
            throw self.error(.store(error), place)
        }
    }

    private mutating func magic(_ reader: inout PieceReader) throws(StateError) {
        for byte in StateFormat.magic {
            let found = reader.byte()
            if reader.isShort { return }
            guard found == byte else { throw error(.notAState) }
        }
        stage = .start
    }

    private mutating func readV3(
        _ part: StateFormat.Part, _ reader: inout PieceReader, _ place: Int
    ) throws(StateError) {
        guard part != .v3Begins else {
            let compactRevision = reader.zigzag()
            guard reader.isFine else { return }
            v3Reader = V3PartReader(compactRevision: compactRevision, sharing: earlierV3)
            return stage = .v3
        }
        do {
            guard let view = try v3Reader?.read(part, &reader) else { return }
            (v3, v3Reader, stage) = (view, nil, .tree)
        } catch {
            throw self.error(.v3("\(error)"), place)
        }
    }

    private mutating func compareV3(
        _ reader: inout PieceReader, _ comparison: V3Comparison
    ) throws(StateError) {
        guard let count = comparison.match(reader.rest) else {
            throw error(.v3("it differs from the state in memory"), reader.offset)
        }
        reader.skip(count)
        if comparison.isComplete { stage = .tree }
    }

    private mutating func file(_ reader: inout PieceReader) throws(StoreImageError) {
        let (name, value) = (reader.sized(), reader.sized())
        let numbers = Numbers(&reader)
        guard reader.isFine else { return }
        try builder?.addFile(
            name: name, value: value, createdIndex: numbers.created,
            modifiedIndex: numbers.modified, expiration: numbers.expiration,
            isValueKept: reader.isKept)
        counted.nodes += 1
    }

    private mutating func directory(_ reader: inout PieceReader) throws(StoreImageError) {
        let name = reader.sized()
        let numbers = Numbers(&reader)
        guard reader.isFine else { return }
        try builder?.open(
            name: name, createdIndex: numbers.created, modifiedIndex: numbers.modified,
            expiration: numbers.expiration)
        counted.nodes += 1
    }

    private struct Numbers {
        let created: UInt64
        let modified: UInt64
        let expiration: Int64

        @inline(__always)
        init(_ reader: inout PieceReader) {
            created = reader.varint()
            modified = created &+ UInt64(bitPattern: reader.zigzag())
            expiration = reader.zigzag()
        }
    }

    private mutating func event(_ reader: inout PieceReader) throws(StoreImageError) {
        let (action, flags) = (Action(rawValue: reader.byte()), reader.byte())
        guard reader.isFine else { return }
        let (index, timeBase, key) = (reader.varint(), reader.zigzag(), reader.sized())
        let node = source(flags >> StateFormat.nodeShift & 3, index, &reader)
        let previous = source(flags >> StateFormat.previousShift & 3, index, &reader)
        guard let action, flags >> 5 == 0 else { return reader.fail() }
        guard reader.isFine else { return }
        try builder?.addEvent(
            action, key: key, index: index, timeBase: timeBase,
            isRefresh: flags & StateFormat.refreshFlag != 0, node: node, previous: previous)
        counted.events += 1
        lastEvent = index
    }

    private func source(
        _ raw: UInt8, _ index: UInt64, _ reader: inout PieceReader
    ) -> StoreImageBuilder.EventSource? {
        switch StateFormat.Source(rawValue: raw) {
        case .tree: return .tree
        case .event: return .event(index &- reader.varint())
        case .absent, nil: return nil
        case .here:
            let flags = reader.byte()
            let numbers = Numbers(&reader)
            let hasValue = flags & StateFormat.hasValueFlag != 0
            let value = hasValue ? reader.sized() : UnsafeRawBufferPointer(start: nil, count: 0)
            let attributes = NodeAttributes(
                isDirectory: flags & StateFormat.directoryFlag != 0, hasValue: hasValue,
                createdIndex: numbers.created, modifiedIndex: numbers.modified,
                expiration: numbers.expiration)
            return .new(StoreImageBuilder.EventNode(attributes, value: value))
        }
    }

    private mutating func readDropped(_ reader: inout PieceReader) {
        let (unknownThrough, depths) = (reader.varint(), reader.varint())
        guard depths <= UInt64(DroppedEventIndex.depthMax) + 1 else { return reader.fail() }
        var records: [DroppedEventIndex.Record] = []
        for _ in 0..<depths {
            let floor = droppedKey(&reader, hash: 0)
            var record = DroppedEventIndex.Record(floor: floor, keys: [])
            var left = reader.varint()
            while left > 0, reader.isFine {
                var hash: UInt64 = 0
                for place in 0..<8 { hash |= UInt64(reader.byte()) << UInt64(8 * place) }
                record.keys.append(droppedKey(&reader, hash: hash))
                left -= 1
            }
            records.append(record)
        }
        guard reader.isFine else { return }
        builder?.addDropped(records, unknownThrough: unknownThrough)
    }

    private func droppedKey(
        _ reader: inout PieceReader, hash: UInt64
    ) -> DroppedEventIndex.Record.Key {
        let (below, exact, removal) = (reader.varint(), reader.varint(), reader.varint())
        if exact > below || removal > below {
            reader.fail()
            return DroppedEventIndex.Record.Key(hash: 0, exact: 0, below: 0, removal: 0)
        }
        return DroppedEventIndex.Record.Key(
            hash: hash, exact: below - exact, below: below, removal: below - removal)
    }

    private mutating func readStatistics(_ reader: inout PieceReader) {
        let count = reader.varint()
        var numbers: [UInt64] = []
        for _ in 0..<min(count, 1000) { numbers.append(reader.varint()) }
        guard reader.isFine else { return }
        statistics = StoreStatistics(counters: numbers)
        let rest = Array(numbers.dropFirst(StateFormat.counterCount))
        history = ClusterHistory(numbers: rest) ?? .inherited
        stage = .end
    }

    private mutating func readEnd(_ reader: inout PieceReader) {
        let numbers = (reader.varint(), reader.varint(), reader.varint())
        guard reader.isFine else { return }
        storeIndex = numbers.0
        announced = (numbers.1, numbers.2)
        stage = .done
    }

    /// Returns the state at the end of the stream. The parameters come from the container.
    package consuming func finish(
        index: UInt64, term: UInt64, confState: ConfState, clusterTime: Int64
    ) throws(StateError) -> StateImage {
        try checkEnd()
        let (offset, storeIndex, statistics, v3) = (offset, storeIndex, statistics, v3)
        let history = history
        let builder = takeBuilder()
        do throws(StoreImageError) {
            let store = try builder.finish(currentIndex: storeIndex, statistics: statistics)
            return StateImage(
                store: store, term: term, index: index, confState: confState,
                clusterTime: clusterTime, v3: v3, history: history)
        } catch {
            throw StateError(code: .store(error), offsetBytes: offset)
        }
    }

    /// Throws if the stream ended early or differs from the image.
    package consuming func finishComparison() throws(StateError) {
        try checkEnd()
        let (offset, storeIndex, statistics) = (offset, storeIndex, statistics)
        let builder = takeBuilder()
        do throws(StoreImageError) {
            try builder.finishComparison(currentIndex: storeIndex, statistics: statistics)
        } catch {
            throw StateError(code: .store(error), offsetBytes: offset)
        }
    }

    private func checkEnd() throws(StateError) {
        guard stage == .done, leftover.isEmpty else { throw error(.cutShort) }
        guard counted == announced else { throw error(.counts) }
    }

    private mutating func takeBuilder() -> StoreImageBuilder {
        guard let builder = builder.take() else {
            preconditionFailure("only the consuming methods take the builder")
        }
        return builder
    }
}

// MARK: - Jobs

extension StateDecoder {
    /// Begins a batch for the first key of a piece. The end of a store needs all its batches back.
    @inline(__always)
    private mutating func prepareBatch(for part: StateFormat.Part) throws(StateError) {
        if part == .treeEnds || part == .v3Ends {
            try startJob()
            while let job = jobs?.next() { try settle(job) }
        } else if batchOffset == nil, stage == .tree || stage == .v3 {
            batchOffset = offset
            if stage == .tree { builder?.beginBatch() } else { v3Reader?.beginBatch() }
        }
    }

    private mutating func startJob() throws(StateError) {
        guard let start = batchOffset.take(), let batch = endBatch() else { return }
        let job = DecodingJob(batch, offsetBytes: start, keeping: owner)
        if let oldest = jobs?.start(job) { try settle(oldest) }
    }

    private mutating func endBatch() -> DecodingJob.Batch? {
        if let nodes = builder?.endBatch() { return .nodes(nodes) }
        return v3Reader?.endBatch().map { .records($0) }
    }

    private mutating func settle(_ job: DecodingJob) throws(StateError) {
        switch job.batch {
        case .nodes(let nodes): builder?.settle(nodes)
        case .records(let records):
            do { try v3Reader?.settle(records) } catch {
                throw StateError(code: .v3("\(error)"), offsetBytes: job.offsetBytes)
            }
        case nil: break
        }
    }
}

extension StateFormat.Part {
    fileprivate var stage: StateDecoder.Stage {
        switch self {
        case .file, .directory, .close, .treeEnds: .tree
        case .event, .dropped, .statistics: .events
        case .end: .end
        case .v3Begins: .start
        case .version, .deletion, .lease, .alarm, .user, .role, .v3Ends, .sharedLog: .v3
        }
    }
}

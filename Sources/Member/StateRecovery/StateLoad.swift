import Platform
import StateMachine
import Storage
import StorageIO

/// Decodes the state of a snapshot file on all processors.
///
///     kvd-read    reads the blocks in their order, and checks the file's CRC
///        ▼
///     kvd-load    any of them verifies and decompresses a block
///        ▼
///     the owner   parses the blocks in their order, allocates the keys and links them
///        ▼
///     kvd-load    any of them copies and hashes the values of a block
///
/// Only the owner allocates what stays, because that must be on one heap (see `MainHeap`). When it
/// waits, it does the jobs of `kvd-load`. A small state needs no other thread at all.
struct StateLoad: ~Copyable {
    /// A thread needs about 2 MiB for its blocks, so it should have many times that to do.
    private static let bytesPerThreadMin = 32 << 20
    /// The owner cannot keep more threads busy.
    private static let threadCountMax = 15
    /// Even in the smallest keys, so many bytes fit into the room that `canSpare` has found.
    private static let unmeasuredBytes = 2 << 20

    private let memory: MemoryCeiling
    private let prefaulter: HeapPrefaulter?
    private var decompressions: JobQueue<BlockDecompression>
    /// Blocks that were decoded. The decoder's jobs still hold some of them.
    private var used: [BlockDecompression] = []
    private var decoder: StateDecoder
    private var stateBytes = 0
    /// Pages that are mapped ahead count against the limit, too.
    private var (mapsAhead, nextMeasurement) = (false, 0)

    /// Returns how many threads should help the owner.
    static func threadCount(stateBytes: Int, processorCount: Int) -> Int {
        min(processorCount - 1, stateBytes / bytesPerThreadMin, threadCountMax)
    }

    /// See `LoadedSnapshot.read` for `progress`.
    static func run(
        _ reader: SnapshotReader<some FileStorage>, sharing earlier: ReadView?, threadCount: Int,
        within memory: MemoryCeiling = .unlimited, progress: LoadProgress
    ) throws(SnapshotLoadError) -> StateImage {
        let pool = WorkerPool(named: "kvd-load", threadCount: threadCount)
        var load = StateLoad(reader, pool, sharing: earlier, within: memory)
        try ReadAhead.run(inputBytes: reader.stateBytes, blank: StoredBlock()) {
            deliver throws(SnapshotLoadError) in
            var block = StoredBlock()
            do throws(SnapshotError) {
                while try reader.readBlock(into: &block), deliver(&block) {}
            } catch {
                throw SnapshotLoadError(error)
            }
        } consume: { block throws(SnapshotLoadError) in
            if let oldest = load.start(&block, of: reader.path) {
                try load.decode(oldest, progress)
            }
        }
        while let oldest = load.decompressions.next() { try load.decode(oldest, progress) }
        return try load.finish(reader)
    }

    private init(
        _ reader: SnapshotReader<some FileStorage>, _ pool: WorkerPool, sharing earlier: ReadView?,
        within memory: MemoryCeiling
    ) {
        self.memory = memory
        prefaulter = HeapPrefaulter(inputBytes: reader.stateBytes, on: pool)
        decompressions = JobQueue(on: pool) { $0.run() }
        decoder = StateDecoder(sharing: earlier, pool: pool, within: memory)
    }

    /// Starts to decompress `block`, and replaces it by a used one. Returns the oldest
    /// decompression if enough of them run.
    private mutating func start(_ block: inout StoredBlock, of path: String) -> BlockDecompression?
    {
        let free = used.indices.first { isKnownUniquelyReferenced(&used[$0]) }
        let decompression = free.map { used.remove(at: $0) } ?? BlockDecompression(path: path)
        swap(&decompression.block, &block)
        return decompressions.start(decompression)
    }

    private mutating func decode(
        _ block: BlockDecompression, _ progress: LoadProgress
    ) throws(SnapshotLoadError) {
        let bytes: UnsafeRawBufferPointer
        do throws(SnapshotError) { bytes = try block.output() } catch {
            throw SnapshotLoadError(error)
        }
        if stateBytes >= nextMeasurement {
            (mapsAhead, nextMeasurement) = (memory.canSpare(), stateBytes + Self.unmeasuredBytes)
        }
        if mapsAhead { prefaulter?.advance() }
        do { try decoder.prepare(for: bytes.count) } catch { throw .memoryShortage }
        do throws(StateError) { try decoder.append(bytes, keptBy: block) } catch {
            throw SnapshotLoadError(error, in: block.path)
        }
        used.append(block)
        stateBytes += bytes.count
        progress(bytes.count)
        do { try memory.advance(bytes.count) } catch { throw .memoryShortage }
    }

    private consuming func finish(
        _ reader: SnapshotReader<some FileStorage>
    ) throws(SnapshotLoadError) -> StateImage {
        do throws(SnapshotError) { try reader.finishBlocks(stateBytes: stateBytes) } catch {
            throw SnapshotLoadError(error)
        }
        let header = reader.header
        do throws(StateError) {
            return try decoder.finish(
                index: header.index, term: header.term, confState: header.confState,
                clusterTime: header.clusterTime)
        } catch {
            throw SnapshotLoadError(error, in: reader.path)
        }
    }
}

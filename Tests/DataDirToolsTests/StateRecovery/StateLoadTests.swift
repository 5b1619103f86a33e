import EtcdFiles
import Glibc
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO
import Synchronization
import Testing
import V2Store

@testable import StateRecovery

@Suite struct StateLoadTests {
    private let storage = SimulatedStorage(seed: 1)
    private let image: StateImage
    private let file: SnapshotFile

    /// Writes a snapshot of about thirty blocks. Some values span several.
    init() throws {
        let state = MemberState()
        var random = SplitMix64(seed: 1)
        for number in 0..<6000 {
            let count = number % 1500 == 7 ? 700_000 : random.below(1600)
            let request = Request(
                method: .put, path: Array("/1/\(number % 7)/\(number % 100)/\(number)".utf8),
                value: [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: count))
            let entry = Entry(term: 1, index: UInt64(number + 1), data: request.encoded())
            _ = state.apply(entry, monotonic: 0, wall: 0)
        }
        image = state.image()
        try storage.createDirectory("/snap")
        let header = SnapshotHeader(image, member: MemberID(1), cluster: ClusterID(1), createdAt: 0)
        let directory = SnapshotDirectory("/snap", storage: storage)
        file = try SnapshotSave(image, header, in: directory, pace: .unlimited).run().file
    }

    private func load(threadCount: Int, progress: (Int) -> Void = { _ in }) throws -> StateImage {
        try StateLoad.run(
            SnapshotReader(file.path, storage: storage), sharing: nil, threadCount: threadCount,
            progress: progress)
    }

    @Test(arguments: [0, 1, 3, 15])
    func anyNumberOfThreadsLoadsTheSameState(threadCount: Int) throws {
        var reportedBytes = 0
        let loaded = try load(threadCount: threadCount) { reportedBytes += $0 }
        #expect(loaded.contentHash == image.contentHash)
        #expect(StateEncoder.bytes(loaded) == StateEncoder.bytes(image))
        #expect(reportedBytes == file.stateBytes)
    }

    @Test(arguments: [false, true])
    func aLargeValueNeedsRoomBeforeItIsCopied(isEtcds: Bool) throws {
        let (state, value) = (MemberState(), [UInt8](repeating: 0x61, count: 3 << 20))
        let request = Request(method: .put, path: Array("/1/a".utf8), value: value)
        _ = state.apply(Entry(term: 1, index: 1, data: request.encoded()), monotonic: 0, wall: 0)
        let (image, path) = (state.image(), isEtcds ? "/large.snap" : "/large")
        let header = SnapshotHeader(image, member: MemberID(1), cluster: ClusterID(1), createdAt: 0)
        var stream = SnapshotStream(image, header, pieceBytes: .max)
        let bytes = isEtcds ? EtcdSnapshot.encode(image) : try stream.next() ?? []
        try storage.open(path, for: .creating).write(bytes, at: 0)
        func load(roomBytes: Int) throws -> StateImage {
            // etcd's file is read whole, after the first measurement.
            let fileBytes = isEtcds ? bytes.count : 0
            let resident = Atomic(0)
            let memory = MemoryCeiling(bytesMax: fileBytes + roomBytes) {
                resident.exchange(fileBytes, ordering: .relaxed)
            }
            return try LoadedSnapshot.read(path, storage: storage, within: memory).image
        }
        #expect(try load(roomBytes: 4 << 20).contentHash == image.contentHash)
        let error = #expect(throws: SnapshotLoadError.self) { try load(roomBytes: 100_000) }
        #expect(error?.description == MemoryShortage().description)
    }

    @Test func manyShortPartsAreMeasuredWithinAPiece() throws {
        let state = MemberState()
        for index in 1...5 as ClosedRange<UInt64> {
            let path = "/1/\(index)" + String(repeating: "/d", count: 500)
            let data = Request(method: .put, path: Array(path.utf8)).encoded()
            _ = state.apply(Entry(term: 1, index: index, data: data), monotonic: 0, wall: 0)
        }
        var encoder = StateEncoder(state.image())
        var bytes: [UInt8] = []
        while encoder.next({ bytes += $0 }) {}
        var decoder = StateDecoder(within: MemoryCeiling(bytesMax: 1) { 2 })
        let error = #expect(throws: StateError.self) {
            try bytes.withUnsafeBytes { try decoder.append($0) }
        }
        #expect(error?.code == .memoryShortage)
    }

    @Test func theRoomIsMeasuredAgainAfterABufferHasGrown() throws {
        let (state, value) = (MemberState(), [UInt8](repeating: 0x61, count: 4 << 20))
        let request = Request(method: .put, path: Array("/1/a".utf8), value: value)
        _ = state.apply(Entry(term: 1, index: 1, data: request.encoded()), monotonic: 0, wall: 0)
        var encoder = StateEncoder(state.image())
        var bytes: [UInt8] = []
        while encoder.next({ bytes += $0 }) {}
        let resident = Atomic(0)
        let memory = MemoryCeiling(bytesMax: 3 << 20) {
            resident.exchange(3 << 20, ordering: .relaxed)
        }
        var decoder = StateDecoder(within: memory)
        try bytes.prefix(3 << 20).withUnsafeBytes { try decoder.append($0) }
        let fits = (try? decoder.prepare(for: 1 << 20)) != nil
        #expect(!fits)
    }

    @Test(arguments: [0, 3])
    func damageAnywhereEndsTheLoad(threadCount: Int) throws {
        let bytes = storage.contents(of: file.path)
        for place in stride(from: bytes.count - 41, to: 200, by: -bytes.count / 12) {
            var damaged = bytes
            damaged[place] ^= 0x10
            storage.replaceContents(of: file.path, with: damaged)
            let error = #expect(throws: SnapshotLoadError.self) {
                try load(threadCount: threadCount)
            }
            guard case .damaged = error else {
                Issue.record("byte \(place): \(String(describing: error))")
                continue
            }
        }
    }

    /// A follower loads its leader's snapshot on a thread of the peer port. The test has a process
    /// of its own, because it sets malloc up. A sanitizer's malloc has no such heaps.
    @Test(.enabled(if: Heap.measure().usedBytes > 0))
    func aThreadOfAnotherHeapLoadsOnTheMainOne() async {
        await #expect(processExitsWith: .success) {
            Heap.tune(processorCount: 16)
            let fixture = try StateLoadTests()
            let isOnMain = SleepingLock<Bool?>(nil)
            // Some threads get the main heap by themselves.
            for _ in 0..<8 where isOnMain.withLock({ $0 }) == nil {
                WorkerThread(named: "test") {
                    guard !Self.allocatesBelowTheBreak() else { return }
                    _ = try? LoadedSnapshot.read(fixture.file.path, storage: fixture.storage) { _ in
                        isOnMain.withLock { $0 = Self.allocatesBelowTheBreak() }
                    }
                }.join()
            }
            exit(isOnMain.withLock { $0 }.map { $0 ? 0 : 1 } ?? 2)
        }
    }

    private static func allocatesBelowTheBreak() -> Bool {
        [UInt8](repeating: 0, count: 4096).withUnsafeBytes { block in
            UInt(bitPattern: block.baseAddress) < UInt(bitPattern: sbrk(0))
        }
    }

    @Test func threadsFollowTheProcessorsAndTheSize() {
        let counts = [(1 << 20, 8), (100 << 20, 8), (1 << 32, 1), (1 << 32, 8), (1 << 32, 192)]
            .map { StateLoad.threadCount(stateBytes: $0, processorCount: $1) }
        #expect(counts == [0, 3, 0, 7, 15])
    }
}

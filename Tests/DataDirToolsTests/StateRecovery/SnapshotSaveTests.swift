import Cluster
import Glibc
import V2Store
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import Synchronization
import Testing

@Suite struct SnapshotSaveTests {
    private let storage = SimulatedStorage(seed: 1)
    private let state = MemberState()
    private let image: StateImage

    /// Makes a state of about twenty pieces.
    init() throws {
        for i in 0..<8000 {
            let request = Request(
                method: .put, path: Array("/1/\(i % 100)/\(i)".utf8),
                value: [UInt8](repeating: UInt8(truncatingIfNeeded: i), count: 500))
            _ = state.apply(
                Entry(term: 1, index: UInt64(i + 1), data: request.encoded()), monotonic: 0,
                wall: 0)
        }
        image = state.image()
        try storage.createDirectory("/snap")
    }

    private func save(
        _ urgency: SnapshotUrgency = SnapshotUrgency(), of other: StateImage? = nil
    ) throws -> SnapshotSave<SimulatedStorage> {
        let image = other ?? image
        return try SnapshotSave(
            image,
            SnapshotHeader(image, member: MemberID(1), cluster: ClusterID(1), createdAt: 0),
            in: SnapshotDirectory("/snap", storage: storage), pace: .unlimited, urgency: urgency)
    }

    /// A thread of the idle class would get no time on a busy machine, not even to stop.
    private func idleWorker() -> SerialWorker { SerialWorker(named: "idle", .usual) }

    @Test func bothThreadsWriteTheSameFile() throws {
        let alone = try save().run()
        #expect(alone.idlePieceCount == 0 && alone.pieceCount > 10)
        let expected = storage.contents(of: alone.file.path)

        let idle = idleWorker()
        defer { idle.stop() }
        let helped = try save().run(firstOn: idle, upTo: .seconds(600))
        #expect(helped.idlePieceCount == helped.pieceCount)
        #expect(helped.pieceCount == alone.pieceCount)
        #expect(storage.contents(of: helped.file.path) == expected)

        // The snapshot becomes urgent before the fourth piece of the idle thread.
        let (caller, urgency) = (pthread_self(), SnapshotUrgency())
        let asked = Atomic(0)
        let both = try save(urgency).run(firstOn: idle, upTo: .seconds(600)) {
            if pthread_self() != caller, asked.add(1, ordering: .relaxed).newValue == 4 {
                urgency.report(debt: 1)
            }
            return true
        }
        #expect(both.idlePieceCount == 3 && both.pieceCount == alone.pieceCount)
        #expect(storage.contents(of: both.file.path) == expected)

        // The file is the same wherever the limit ends.
        let limited = try save().run(firstOn: idle, upTo: .milliseconds(5))
        #expect(storage.contents(of: limited.file.path) == expected)
    }

    /// No other thread could take over a sort from one that gets no time.
    @Test func theCallerSortsTheV3Keys() throws {
        let entry = Entry(term: 1, index: 8001, data: Proposal(.v3Switch).entryData(id: 1))
        _ = state.apply(entry, monotonic: 0, wall: 0)
        let idle = idleWorker()
        defer { idle.stop() }
        let outcome = try save(of: state.image()).run(firstOn: idle, upTo: .seconds(600))
        #expect(outcome.idlePieceCount == outcome.pieceCount - 1)
    }

    @Test(
        arguments: [(0.05, .gentle), (0.2, .steady), (0.3, .full)]
            as [(Double, SnapshotUrgency.Speed)])
    func theSpeedFollowsTheDebt(debt: Double, speed: SnapshotUrgency.Speed) {
        let urgency = SnapshotUrgency()
        urgency.report(debt: debt)
        #expect(urgency.speed == speed)
    }

    /// With its pauses, or on the blocked idle thread, the snapshot would take hours.
    @Test(arguments: [false, true])
    func anUrgentSnapshotNeitherPausesNorWaitsForIdleTime(isAwaited: Bool) throws {
        let idle = idleWorker()
        let (gate, urgency) = (SleepingLock(false), SnapshotUrgency())
        let save = try SnapshotSave(
            image, SnapshotHeader(image, member: MemberID(1), cluster: ClusterID(1), createdAt: 0),
            in: SnapshotDirectory("/snap", storage: storage), pace: .bytesPerSecond(1),
            restRatio: 1_000_000, urgency: urgency)
        idle.submit { gate.wait(upTo: .seconds(600), orElse: ()) { $0 ? () : nil } }
        let asked = Atomic(0)
        // The trait `timeLimit` would also count the wait for a thread behind all other tests.
        let saved = SleepingLock<Int?>(nil)
        WorkerThread(named: "saver") {
            let outcome = try? save.run(firstOn: idle, upTo: .seconds(600), thenOn: idle) {
                if asked.add(1, ordering: .relaxed).newValue == 2 {
                    if isAwaited { urgency.hurry() } else { urgency.report(debt: 1) }
                }
                return true
            }
            saved.withLockAndWake { $0 = outcome?.pieceCount ?? 0 }
        }.detach()
        let pieceCount = saved.wait(upTo: .seconds(300), orElse: 0) { $0 }
        try #require(pieceCount > 10 && urgency.progress == 1)
        gate.withLockAndWake { $0 = true }
        idle.stop()
    }

    /// The idle thread may get no processor time at all.
    @Test func doesNotWaitForABusyIdleThread() throws {
        let idle = idleWorker()
        let gate = SleepingLock(false)
        idle.submit { gate.wait(upTo: .seconds(600), orElse: ()) { $0 ? () : nil } }
        let outcome = try save().run(firstOn: idle, upTo: .milliseconds(1))
        #expect(outcome.idlePieceCount == 0 && outcome.pieceCount > 10)
        // The idle thread starts late, and finds nothing to do.
        gate.withLockAndWake { $0 = true }
        idle.stop()
        #expect(storage.contents(of: outcome.file.path).count == outcome.file.fileBytes)
    }

    /// A member that stops does not wait for its snapshot, whatever the idle thread does.
    @Test func canBeBrokenOff() throws {
        let idle = idleWorker()
        let gate = SleepingLock(false)
        func breakOff(firstOn worker: SerialWorker?) throws {
            let asked = Atomic(0)
            #expect(throws: SnapshotError.self) {
                try save().run(firstOn: worker, upTo: .seconds(600)) {
                    asked.add(1, ordering: .relaxed).newValue < 5
                }
            }
            #expect(try storage.list("/snap") == [])
        }
        try breakOff(firstOn: nil)
        try breakOff(firstOn: idle)
        idle.submit { gate.wait(upTo: .seconds(600), orElse: ()) { $0 ? () : nil } }
        try breakOff(firstOn: idle)
        gate.withLockAndWake { $0 = true }
        idle.stop()
    }

    @Test func reportsAFailureOfTheIdleThread() throws {
        let idle = idleWorker()
        defer { idle.stop() }
        let saving = try save()
        storage.inject(StorageFault(nth: 1, .fail(28)))
        #expect(throws: SnapshotError.self) {
            try saving.run(firstOn: idle, upTo: .seconds(600))
        }
        storage.removeFaults()
        #expect(try storage.list("/snap") == [])
    }
}

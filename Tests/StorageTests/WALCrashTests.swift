import Glibc
import Platform
import RaftModel
@testable import Storage
import StorageIO
import TestTraits
import Testing

/// Power or the process fails at any point. A restart must find everything that was durable.
@Suite struct WALCrashTests {
    /// Random saves to a log. `contents` has the log after each append. A restart may find any of
    /// them from `promised` on.
    struct Run {
        var random: SplitMix64
        var contents = [LogContent()]
        var promised = 0
        /// The last content that was written, durable or not.
        var written = 0
        var segmentCount: UInt64 = 0

        init(seed: UInt64) { random = SplitMix64(seed: seed) }

        mutating func work(on wal: WAL<SimulatedStorage>, steps: Int) throws {
            for _ in 0..<steps {
                try step(wal)
                segmentCount = max(segmentCount, wal.segment.sequence)
            }
        }

        private mutating func step(_ wal: WAL<SimulatedStorage>) throws {
            if let preparation = wal.nextPreparation(), random.chance(percent: 70) {
                wal.prepared(try? preparation.run(), by: preparation)
            }
            switch random.below(10) {
            case 0:
                try wal.markIdle()
                return
            case 1:
                try saveCommit(wal)
                try wal.write()
                written = contents.count - 1
                return
            case 2:
                try saveEntries(wal)
                try saveEntries(wal)
            case 3:
                let last = contents[contents.count - 1].entries.last
                try wal.append(
                    WALSnapshotRecord(index: last?.index ?? 0, term: last?.term ?? 0))
            default: try saveEntries(wal)
            }
            try wal.sync()
            written = contents.count - 1
            promised = written
        }

        private mutating func saveCommit(_ wal: WAL<SimulatedStorage>) throws {
            var content = contents[contents.count - 1]
            guard content.hardState.term > 0 else { return }
            let last = UInt64(content.entries.count)
            let room = last - min(last, content.hardState.commit)
            content.hardState.commit += UInt64(random.below(Int(room) + 1))
            contents.append(content)
            try wal.append(hardState: content.hardState, entries: [])
        }

        private mutating func saveEntries(_ wal: WAL<SimulatedStorage>) throws {
            var content = contents[contents.count - 1]
            var state = content.hardState
            let isStateGiven = state.term == 0 || random.chance(percent: 60)
            if isStateGiven { state.term = max(1, state.term + UInt64(random.below(2))) }
            state.vote = MemberID(UInt64(random.below(3)))
            // A new leader can replace everything after the commit index.
            let last = UInt64(content.entries.count)
            let kept = last - min(last, state.commit)
            let back = random.chance(percent: 20) ? UInt64(random.below(Int(kept) + 1)) : 0
            let first = last - back + 1
            let count = 1 + random.below(4)
            let entries = (0..<UInt64(count)).map { i in
                let size = random.chance(percent: 10) ? random.below(3000) : random.below(200)
                var data = [UInt8](repeating: UInt8(random.below(256)), count: size)
                for place in stride(from: 0, to: size, by: 100) {
                    data[place] = UInt8(truncatingIfNeeded: random.next())
                }
                return Entry(term: state.term, index: first + i, data: data)
            }
            content.save(isStateGiven ? state : nil, entries)
            contents.append(content)
            try wal.append(hardState: isStateGiven ? state : nil, entries: entries)
        }

        /// Checks a recovered log, and continues with it.
        mutating func check(_ log: RecoveredLog, exactly: Bool, _ message: Comment) {
            let allowed = exactly ? contents[written...written] : contents[promised...]
            let found = allowed.lastIndex(of: log.content)
            #expect(found != nil, message)
            contents = [log.content]
            promised = 0
            written = 0
        }
    }

    /// Power fails in call 1, 2, 3 and so on, until a run ends without a failure.
    private func crashEverywhere(seed: UInt64, rounds: Int, steps: Int) throws {
        var call = 1
        var isThrough = false
        while !isThrough {
            let fixture = try LogFixture(seed: seed &* 1000 &+ UInt64(call), segmentBytes: 4096)
            var run = Run(seed: seed)
            let message: Comment = "seed \(seed), call \(call)"
            let wal = try fixture.create()
            for round in 0..<rounds {
                let countBefore = fixture.storage.callCount
                if round == 0 { fixture.storage.inject(StorageFault(nth: call, .powerFailure)) }
                var current: WAL? = round == 0 ? wal : nil
                do {
                    if round > 0 { current = try recovered(fixture, &run, message) }
                    try current.map { try run.work(on: $0, steps: steps) }
                } catch is StorageError {} catch is WALError {}
                if round == 0 { isThrough = fixture.storage.callCount - countBefore < call }
                fixture.storage.removeFaults()
                fixture.storage.crash()
            }
            _ = try recovered(fixture, &run, message)
            call += 1
        }
    }

    private func recovered(
        _ fixture: LogFixture, _ run: inout Run, _ message: Comment
    ) throws -> WAL<SimulatedStorage> {
        let (wal, log) = try fixture.recover()
        run.check(log, exactly: false, message)
        return wal
    }

    @Test(arguments: 0..<24 as Range<UInt64>)
    func survivesAPowerFailureInEveryCall(seed: UInt64) throws {
        try crashEverywhere(seed: seed, rounds: 2, steps: 14)
    }

    /// Each run ends with a power failure in a random call, restarts included.
    @Test(.long, arguments: campaign(of: 50))
    func randomCrashesLoseNothingDurable(group: UInt64) throws {
        for seed in (group * 25)..<(group * 25 + 25) {
            try randomRounds(seed: seed)
        }
    }

    private func randomRounds(seed: UInt64) throws {
        let fixture = try LogFixture(seed: seed, segmentBytes: 8192)
        var run = Run(seed: seed)
        var dice = SplitMix64(seed: seed ^ 0xd1ce)
        var wal: WAL<SimulatedStorage>? = try fixture.create()
        for round in 0..<6 {
            let fault = StorageFault(nth: 1 + dice.below(60), .powerFailure)
            let isKilled = dice.chance(percent: 30)
            if !isKilled { fixture.storage.inject(fault) }
            let message: Comment = "seed \(seed), round \(round)"
            do {
                if wal == nil { wal = try recovered(fixture, &run, message) }
                if let wal { try run.work(on: wal, steps: 1 + dice.below(25)) }
                if dice.chance(percent: 20) {
                    try wal?.close()
                    run.promised = run.contents.count - 1
                    run.written = run.promised
                }
            } catch is StorageError {} catch is WALError {}
            wal = nil
            fixture.storage.removeFaults()
            if isKilled {
                fixture.storage.killProcess()
                let (again, log) = try fixture.recover()
                run.check(log, exactly: true, message)
                wal = again
            } else {
                fixture.storage.crash()
            }
        }
        fixture.storage.crash()
        _ = try recovered(fixture, &run, "seed \(seed), at the end")
    }

    /// An error of any call closes the log. Everything durable is still there.
    @Test(arguments: [EIO, ENOSPC], 0..<4 as Range<UInt64>)
    func failedCallLosesNothingDurable(code: Int32, seed: UInt64) throws {
        var call = 1
        var isThrough = false
        while !isThrough {
            let fixture = try LogFixture(seed: seed &* 100 &+ UInt64(call), segmentBytes: 4096)
            var run = Run(seed: seed)
            let wal = try fixture.create()
            let before = fixture.storage.callCount
            fixture.storage.inject(StorageFault(nth: call, .fail(code)))
            do {
                try run.work(on: wal, steps: 14)
                isThrough = fixture.storage.callCount - before < call
            } catch let error as WALError {
                #expect(throws: error) { try wal.sync() }
                #expect(throws: error) { try wal.append(hardState: nil, entries: []) }
                #expect(!error.isDamage && error.advice.hasSuffix("."))
            }
            fixture.storage.removeFaults()
            fixture.storage.crash()
            _ = try recovered(fixture, &run, "seed \(seed), call \(call)")
            call += 1
        }
    }

    /// After a power failure during creation the log is complete, or missing.
    @Test func creationIsAllOrNothing() throws {
        var outcomes: Set<Bool> = []
        for seed: UInt64 in 0..<20 {
            for call in 1...40 {
                let fixture = try LogFixture(seed: seed &* 50 &+ UInt64(call))
                fixture.storage.inject(StorageFault(nth: call, .powerFailure))
                let made = try? fixture.create()
                fixture.storage.removeFaults()
                fixture.storage.crash()
                let names = try fixture.storage.list(LogFixture.directory)
                let hasSegment = names.contains { WALSegmentName($0) != nil }
                if made != nil { #expect(hasSegment) }
                outcomes.insert(hasSegment)
                if hasSegment {
                    #expect(try fixture.recover().log.metadata == LogFixture.ids)
                } else {
                    #expect(throws: Never.self) { _ = try fixture.create() }
                }
            }
        }
        #expect(outcomes == [true, false])
    }

    /// The checks above must catch a disk that reports syncs without doing them.
    @Test(arguments: [StorageOperation.sync, .syncDirectory])
    func lyingDiskIsDetected(operation: StorageOperation) throws {
        var caught = 0
        for seed: UInt64 in 0..<30 {
            let fixture = try LogFixture(seed: seed, segmentBytes: 4096)
            var run = Run(seed: seed)
            let wal = try fixture.create()
            fixture.storage.inject(StorageFault(operation, repeats: true, .lie))
            try run.work(on: wal, steps: 30)
            fixture.storage.removeFaults()
            fixture.storage.crash()
            let log = try? fixture.recover().log
            let isKept = log.map { run.contents[run.promised...].contains($0.content) } ?? false
            if !isKept { caught += 1 }
        }
        #expect(caught > 10, "\(caught) of 30")
    }

    /// A batch of any size survives as a whole or not at all.
    @Test(arguments: 0..<60 as Range<UInt64>)
    func largeBatchIsAllOrNothing(seed: UInt64) throws {
        let fixture = try LogFixture(seed: seed, segmentBytes: 1 << 20)
        let wal = try fixture.create()
        let first = LogFixture.entries(1...3, term: 1)
        try wal.append(hardState: nil, entries: first)
        try wal.sync()
        let large = LogFixture.entries(4...500, term: 1, bytes: 700)
        fixture.storage.inject(StorageFault(nth: 1 + Int(seed % 3), .powerFailure))
        var isSynced = false
        do {
            try wal.append(hardState: nil, entries: large)
            try wal.sync()
            isSynced = true
        } catch {}
        fixture.storage.removeFaults()
        fixture.storage.crash()
        let log = try fixture.recover().log
        #expect(log.entries == first + large || (!isSynced && log.entries == first))
    }

    /// Without several segments the tests above would prove little.
    @Test func runsCrossSegments() throws {
        let fixture = try LogFixture(seed: 1, segmentBytes: 4096)
        var run = Run(seed: 1)
        try run.work(on: try fixture.create(), steps: 40)
        #expect(run.segmentCount >= 3)
        #expect(run.contents.count > 30)
    }

    /// A failed sync can leave data only in the page cache. The next process finds them there, and
    /// must write them again before it relies on them.
    @Test func recoveryRewritesUnsyncedData() throws {
        for seed in 1...40 as ClosedRange<UInt64> {
            let fixture = try LogFixture(seed: seed, segmentBytes: 1 << 16)
            let first = try fixture.create()
            try first.append(hardState: HardState(term: 1, vote: .none, commit: 0), entries: [])
            try first.sync()
            fixture.storage.inject(StorageFault(.sync, on: ".wal", .fail(EIO)))
            try first.append(
                hardState: nil, entries: LogFixture.entries(1...40, term: 1, bytes: 100))
            #expect(throws: WALError.self) { try first.sync() }
            fixture.storage.killProcess()
            let (second, log) = try fixture.recover()
            let found = log.lastIndex
            for index in (found + 1)...(found + 3) {
                try second.append(
                    hardState: nil, entries: LogFixture.entries(index...index, term: 1))
                try second.sync()
            }
            fixture.storage.crash(keeping: .nothing)
            let (_, after) = try fixture.recover()
            #expect(after.lastIndex == found + 3, "seed \(seed)")
        }
    }
}

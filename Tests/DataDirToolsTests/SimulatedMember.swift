import Cluster
import V2Store
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

@testable import DataDirTools

/// A member's data dir on a simulated disk, with a log of short segments.
final class SimulatedMember {
    private let storage: SimulatedStorage
    private let directory: DataDirectory<SimulatedStorage>
    private let wal: WAL<SimulatedStorage>
    private let options: Recovery<SimulatedStorage>.Options
    /// The terms of the entries after `base`.
    private var terms: [UInt64] = []
    private var base: UInt64 = 0
    private var commit: UInt64 = 0
    private var term: UInt64 = 1

    init(seed: UInt64) throws {
        storage = SimulatedStorage(seed: seed)
        var wal = WALOptions()
        (wal.segmentBytes, wal.writesZerosAhead, wal.keepsReserve) = (4096, false, false)
        options = Recovery.Options(
            store: StateOptions(), wal: wal, monotonic: 0, unixSeconds: 1)
        directory = try DataDirectory.open("/data", storage: storage)
        self.wal = try WAL.create(
            in: directory.walPath, storage: storage, metadata: VerificationTests.ids, options: wal)
    }

    private var lastIndex: UInt64 { base + UInt64(terms.count) }

    // MARK: What members write

    /// Does one of the things that change a log.
    func step(_ random: inout SplitMix64) throws {
        switch random.below(8) {
        case 0:
            term += 1
            let first = commit + 1 + UInt64(random.below(Int(lastIndex - commit) + 1))
            try append(first...first + UInt64(random.below(6)), term: term)
        case 1 where commit > base:
            let index = base + 1 + UInt64(random.below(Int(commit - base)))
            try writeSnapshot(index, term: terms[Int(index - base) - 1])
            try wal.append(WALSnapshotRecord(index: index, term: terms[Int(index - base) - 1]))
            try wal.sync()
        case 2:
            term += 1
            // At odds with the log, ahead of it, or not yet named by it when the member stops.
            let index = commit + 1 + UInt64(random.below(12))
            if random.chance(percent: 70) {
                try takeOver(index, term: term)
            } else {
                try writeSnapshot(index, term: term)
            }
        default: try append(lastIndex + 1...lastIndex + 1 + UInt64(random.below(6)), term: term)
        }
        if random.coin(), lastIndex > commit {
            commit += UInt64(random.below(Int(lastIndex - commit) + 1))
            try wal.append(
                hardState: HardState(term: term, vote: .none, commit: commit), entries: [])
            try wal.sync()
        }
    }

    func append(_ indices: ClosedRange<UInt64>, term: UInt64) throws {
        let data = [UInt8](repeating: 7, count: 400)
        try wal.append(
            hardState: nil, entries: indices.map { Entry(term: term, index: $0, data: data) })
        try wal.sync()
        if indices.lowerBound > base {
            terms.removeLast(terms.count - Int(indices.lowerBound - base - 1))
        }
        terms += indices.map { _ in term }
        self.term = max(self.term, term)
    }

    /// Takes over a leader's snapshot, which voids what the log has.
    func takeOver(_ index: UInt64, term: UInt64) throws {
        try writeSnapshot(index, term: term)
        try wal.append(WALSnapshotRecord(index: index, term: term))
        try wal.sync()
        (base, commit, terms) = (index, index, [])
    }

    func writeSnapshot(_ index: UInt64, term: UInt64) throws {
        let state = MemberState()
        for index in 1...index {
            _ = state.apply(Entry(term: term, index: index), monotonic: 0, wall: 0)
        }
        let image = state.image()
        let header = SnapshotHeader(
            image, member: MemberID(2), cluster: VerificationTests.ids.clusterID, createdAt: 0)
        let snapshots = SnapshotDirectory(directory.snapPath, storage: storage)
        _ = try SnapshotSave(image, header, in: snapshots, pace: .unlimited).run()
    }

    func replaceLog(_ log: EtcdLog) throws {
        for name in try segments() { try storage.remove("\(directory.walPath)/\(name)") }
        storage.replaceContents(of: "\(directory.walPath)/\(EtcdLog.segment)", with: log.bytes)
    }

    // MARK: What disks and operators do

    func segments() throws -> [WALSegmentName] {
        try storage.list(directory.walPath).compactMap(WALSegmentName.init)
    }

    func removeSnapshots() throws {
        for name in try storage.list(directory.snapPath) {
            try storage.remove("\(directory.snapPath)/\(name)")
        }
    }

    /// Returns how many segments follow the one that was damaged, or nil if none was.
    func damage(_ random: inout SplitMix64) throws -> Int? {
        let names = try segments()
        let place = random.below(names.count)
        let path = "\(directory.walPath)/\(names[place])"
        let followers = names.count - 1 - place
        switch random.below(6) {
        case 0:
            let bytes = storage.contents(of: path)
            let end = (bytes.lastIndex { $0 != 0 } ?? 0) + 1
            storage.flipBit(random.below(8), ofByte: random.below(end), in: path)
            return followers
        case 1:
            var bytes = storage.contents(of: path)
            bytes.removeLast(1 + random.below(bytes.count - 1))
            storage.replaceContents(of: path, with: bytes)
            return followers
        case 2 where names.count > 1:
            try storage.remove(path)
            // A log without its first segment looks like one that released it.
            return place == 0 ? nil : followers
        case 3:
            let snapshots = try storage.list(directory.snapPath)
            guard !snapshots.isEmpty else { return nil }
            try storage.remove("\(directory.snapPath)/\(snapshots[random.below(snapshots.count)])")
            return nil
        default: return nil
        }
    }

    // MARK: The judges

    func verify() throws -> Captured {
        let storage = storage
        return try Captured.run { output, progress throws(DumpError) in
            try Verification.run("/data", storage, output, progress)
        }
    }

    /// Returns why `--check` refuses the data dir, or nil.
    func check() -> String? {
        do throws(RecoveryError) {
            _ = try StartPreview("/data", walPath: directory.walPath, storage: storage)
            return nil
        } catch {
            return error.description
        }
    }

    func starts() -> Bool { segmentsThatAStartReads() != nil }

    /// Starts the member. Returns nil if the start is refused.
    func segmentsThatAStartReads() -> Int? {
        storage.killProcess()
        guard let directory = try? DataDirectory.open("/data", storage: storage) else { return nil }
        let recovery = try? Recovery.run(directory, options) { _ throws(RecoveryError) in
            [Member(id: VerificationTests.ids.memberID, peerURLs: ["http://127.0.0.1:2380"])]
        } failure: {
            $0
        }
        return recovery?.log.report.segmentCount
    }
}

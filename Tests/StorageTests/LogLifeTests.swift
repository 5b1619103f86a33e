import Foundation
import RaftModel
@testable import Storage
import StorageIO
import Synchronization
import TestTraits
import Testing

/// Thousands of operations on a log, with recycling, an archive and full disks. Before each call to
/// the disk a copy of it loses power or its process.
///
/// By default only some of these crashes are tried. `KVD_LIFE_STRIDE=1 swift test --filter
/// LogLifeTests` tries all, in about a minute.
@Suite struct LogLifeTests {
    static let stride = Int(ProcessInfo.processInfo.environment["KVD_LIFE_STRIDE"] ?? "") ?? 13

    private struct Tally {
        var calls = 0
        var crashes = 0
        var failures = 0
    }

    /// Restarts from a copy of the disk. Returns the problem, or nil.
    private static func judge(
        _ copy: SimulatedStorage, _ model: LogLifeModel, _ options: WALOptions, isKilled: Bool,
        looksIntoArchive: Bool
    ) -> String? {
        if isKilled { copy.killProcess() } else { copy.crash() }
        do {
            // The older snapshot must work, too, because the newest may be damaged.
            let old = try LogReader.read(
                LogFixture.directory, storage: copy, from: model.oldest)
            guard model.permits(old, from: model.oldest, afterKill: isKilled) else {
                return "from the older snapshot: \(old.content)"
            }
            // Unneeded segments must be intact as long as they exist.
            let scan = try LogScan.run(LogFixture.directory, storage: copy) { _ in true }
            guard scan.damage.isEmpty else { return "\(scan.damage)" }
            if looksIntoArchive, let trouble = try judgeArchive(copy, options) { return trouble }
            let (wal, log) = try WAL.recover(
                in: LogFixture.directory, storage: copy, from: model.newest,
                expecting: LogFixture.ids, options: options)
            guard model.permits(log, from: model.newest, afterKill: isKilled) else {
                return "\(log.content)"
            }
            guard !isKilled || log.report.cut == nil else { return "\(log.report)" }
            copy.capacityBytes = nil
            // The log continues, and old data do not reappear after the new ones.
            let next = LogFixture.entries(log.lastIndex + 1...log.lastIndex + 1, term: 1 << 20)
            try wal.append(hardState: nil, entries: next)
            try wal.sync()
            let again = try LogReader.read(
                LogFixture.directory, storage: copy, from: model.newest)
            guard again.entries == log.entries + next, again.report.cut == nil else {
                return "after one more: \(again.content) \(again.report)"
            }
            return nil
        } catch {
            return "\(error)"
        }
    }

    /// Archive and log together must be complete.
    private static func judgeArchive(
        _ copy: SimulatedStorage, _ options: WALOptions
    ) throws -> String? {
        guard let archive = options.segmentArchive else { return nil }
        let storage = ArchivedLog(LogFixture.directory, archive: archive, storage: copy)
        let scan = try LogScan.run(LogFixture.directory, storage: storage) { _ in true }
        guard scan.segments.first?.name.sequence == 0 else { return "the archive's begin is gone" }
        return scan.damage.isEmpty ? nil : "with the archive: \(scan.damage)"
    }

    private func run(seed: UInt64, rounds: Int, steps: Int) throws {
        var fixture = try LogFixture(seed: seed, segmentBytes: 4096)
        fixture.options.segmentFilesMax = 1
        fixture.options.segmentArchive = seed % 2 == 1 ? "/a/archive" : nil
        let options = fixture.options
        let model = LogLifeModel(seed: seed)
        model.crampedStorage = seed % 3 == 2 ? fixture.storage : nil
        let tally = Mutex(Tally())
        var wal: LogLifeModel.Log? = try fixture.create()
        for round in 0..<rounds {
            fixture.storage.observeCalls(seed: seed) { call, copy in
                tally.withLock { tally in
                    tally.calls += 1
                    guard tally.calls % Self.stride == 0 || tally.calls < 300 else { return }
                    tally.crashes += 1
                    let trouble = Self.judge(
                        copy, model, options, isKilled: tally.crashes % 4 == 0,
                        looksIntoArchive: tally.crashes % 16 == 1)
                    guard let trouble else { return }
                    tally.failures += 1
                    guard tally.failures <= 3 else { return }
                    Issue.record("seed \(seed), round \(round), before \(call): \(trouble)")
                }
            }
            try wal.map { try model.work(on: $0, steps: steps) }
            fixture.storage.observeCalls(seed: seed, nil)
            wal = nil
            if round % 2 == 0 { fixture.storage.crash() } else { fixture.storage.killProcess() }
            let (again, log) = try fixture.recover(from: model.newest)
            #expect(model.permits(log, from: model.newest), "seed \(seed), round \(round)")
            model.restart(with: log)
            wal = again
            if model.base > 0 { again.release(through: model.base) }
        }
        // Without enough of each, the test would prove little.
        let crashes = tally.withLock { $0.crashes }
        #expect(crashes > steps && model.operationCount == rounds * steps)
        #expect(model.recycledCount > rounds * steps / 100, "seed \(seed)")
        #expect((model.waitCount > 0) == (seed % 3 == 2), "seed \(seed)")
        #expect(model.removedCount > 0, "seed \(seed)")
        #expect(try fixture.storage.list(LogFixture.directory).count < 20)
    }

    @Test(.long, arguments: campaign(of: 10))
    func crashesBeforeEveryCallAreRecovered(seed: UInt64) throws {
        try run(seed: seed, rounds: 4, steps: 150)
    }
}

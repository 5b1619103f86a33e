import Cluster
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import Testing
import V3Store

@testable import BackupArchive
@testable import DataDirTools

/// Each call that changes the archive fails once, while it is written and pruned.
@Suite struct ArchiveCrashTests {
    private static let operations: [StorageOperation] = [
        .createDirectory, .write, .sync, .rename, .syncDirectory, .remove,
    ]

    @Test(arguments: operations, [StorageFault.Effect.powerFailure, .fail(5)])
    func noArchivedStateIsLost(_ operation: StorageOperation, _ effect: StorageFault.Effect) throws
    {
        var nth = 1
        while try run(StorageFault(operation, on: "/archive", nth: nth, effect)) { nth += 1 }
        #expect(nth > 1, "the rounds make no such call")
    }

    /// Returns whether the fault has struck.
    private func run(_ fault: StorageFault) throws -> Bool {
        let site = ArchiveSite(seed: UInt64(fault.nth))
        try ArchivingMember(site, name: 1).run(1...2)
        let member = try ArchivingMember(site, name: 2, from: try site.restore())
        member.retentionSeconds = 3
        let states = try (11...17).map {
            (try member.run($0...$0, archives: false).mark(at: Double($0)), member.state.image())
        }
        site.storage.trace = []
        site.storage.inject(fault)
        var firstIndex: UInt64?
        for (mark, image) in states.dropLast() {
            try? member.round(mark, image)
            let archived = member.rounds.archived?.point.index
            firstIndex = firstIndex ?? archived
            guard site.storage.isPoweredOff else { continue }
            site.storage.crash()
            member.stop()
            try check(member, from: firstIndex, through: archived, fault)
        }
        let calls = site.storage.trace?.count {
            $0.operation == fault.operation && $0.path.hasPrefix(site.path)
        }
        site.storage.removeFaults()
        try member.round(at: 17)
        let parts = try site.storage.list(site.path).flatMap {
            (try? site.storage.list("\(site.path)/\($0)")) ?? []
        }.filter { $0.hasSuffix(".tmp") }
        #expect(parts.isEmpty || fault.effect != .powerFailure, "\(fault)")
        site.storage.crash()
        try check(member, from: firstIndex, through: member.index, fault)
        #expect(try site.state(.end).appliedIndex == member.index, "\(fault)")
        return calls ?? 0 >= fault.nth
    }

    /// The last two seconds, of four entries each, are within the retention.
    private func check(
        _ member: ArchivingMember, from first: UInt64?, through last: UInt64?, _ fault: StorageFault
    ) throws {
        let report = try member.site.verify()
        // A history that has archived nothing yet cannot be restored, and `verify` says so.
        let damage = report.text.split(separator: "\n").filter { $0.contains("DAMAGED") }
        let isUnstarted = first == nil && damage.count == 1 && damage[0].contains("has no files")
        #expect(
            (report.isWell || isUnstarted) && !report.text.contains("more than"),
            "\(fault): \(report.text)")
        guard let first, let last else { return }
        for index in [max(first, last - 7), last] {
            #expect(try member.site.state(.index(index)).contentHash == member.hashes[index])
        }
    }
}

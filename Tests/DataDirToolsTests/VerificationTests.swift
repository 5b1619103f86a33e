import Platform
import RaftModel
import Storage
import TestTraits
import Testing

@testable import DataDirTools

/// `verify` calls a log whole exactly if a start takes it. `LiveCopyTests` has the incomplete ones.
@Suite struct VerificationTests {
    static let ids = WALMetadata(memberID: MemberID(1), clusterID: ClusterID(0xc1))

    /// A leader's snapshot was ahead of the log, and its file is gone.
    @Test func aSnapshotThatTheLogNeedsIsMissing() throws {
        let member = try SimulatedMember(seed: 1)
        try member.append(1...5, term: 1)
        try member.takeOver(100, term: 3)
        try member.append(101...102, term: 3)
        #expect(try member.verify().isWell && member.starts())
        try member.removeSnapshots()
        let verified = try member.verify()
        #expect(!verified.isWell)
        #expect(verified.text.contains("entry 101 where entry 6 must follow"))
        #expect(!member.starts())
    }

    /// A start accepts entries that stand before the record of the leader's snapshot they follow.
    @Test func entriesMayPrecedeTheSnapshotThatTheyFollow() throws {
        let member = try SimulatedMember(seed: 1)
        var log = EtcdLog(Self.ids)
        for index in 1...5 as ClosedRange<UInt64> { log.append(Entry(term: 1, index: index)) }
        for index in 21...22 as ClosedRange<UInt64> { log.append(Entry(term: 2, index: index)) }
        log.append(WALSnapshotRecord(index: 20, term: 2))
        try member.replaceLog(log)
        try member.writeSnapshot(20, term: 2)
        #expect(member.starts())
        #expect(try member.verify().isWell)
    }

    /// Logs as members write them, and as disks damage them.
    @Test(.long) func agreesWithAStartOnDamagedLogs() throws {
        var counts = [true: 0, false: 0]
        for seed in 0..<200 as Range<UInt64> {
            let member = try SimulatedMember(seed: seed)
            var random = SplitMix64(seed: seed)
            for _ in 0...random.below(12) { try member.step(&random) }
            let followers = try member.damage(&random)
            let verified = try member.verify()
            let read = member.segmentsThatAStartReads()
            counts[read != nil, default: 0] += 1
            let isIncomplete = verified.text.contains("INCOMPLETE")
            // `verify` reads also those segments that a start does not need.
            if let read, read > followers ?? -1 {
                #expect(verified.isWell, "seed \(seed): \(verified.text)")
            } else {
                #expect(!verified.isWell || isIncomplete, "seed \(seed): \(verified.text)")
            }
        }
        #expect(counts.values.allSatisfy { $0 > 25 }, "\(counts)")
    }

    /// Records in any order, each of them intact.
    @Test(.long) func agreesWithAStartOnAnyRecords() throws {
        var counts = [true: 0, false: 0]
        for seed in 0..<600 as Range<UInt64> {
            let member = try SimulatedMember(seed: seed)
            var random = SplitMix64(seed: seed)
            try member.replaceLog(Self.randomLog(&random))
            for _ in 0..<random.below(3) {
                try member.writeSnapshot(
                    UInt64(1 + random.below(8)), term: UInt64(1 + random.below(3)))
            }
            let verified = try member.verify()
            let refusal = member.check()
            let starts = member.starts()
            #expect((refusal == nil) == starts, "seed \(seed): \(refusal ?? "accepted")")
            counts[starts, default: 0] += 1
            #expect(verified.isWell == starts, "seed \(seed): \(verified.text)")
        }
        #expect(counts.values.allSatisfy { $0 > 60 }, "\(counts)")
    }

    /// Mostly what may follow, and now and then anything.
    private static func randomLog(_ random: inout SplitMix64) -> EtcdLog {
        var log = EtcdLog(ids)
        var (index, term) = (UInt64(0), UInt64(1))
        for _ in 0...random.below(12) {
            if random.chance(percent: 15) { term += 1 }
            switch random.below(12) {
            case 0: index = UInt64(random.below(9))
            case 1: term = UInt64(1 + random.below(4))
            case 2, 3:
                let place = random.coin() ? index : UInt64(random.below(9))
                log.append(WALSnapshotRecord(index: place, term: term))
                if random.coin() { index = place }
            case 4: log.append(HardState(term: term, vote: .none, commit: index))
            default:
                index += 1
                log.append(Entry(term: term, index: index))
            }
        }
        return log
    }
}

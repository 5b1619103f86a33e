import Foundation
import Models
import Testing

@Suite struct RandomClusterTests {
    static let one = ProcessInfo.processInfo.environment["KVD_SEED"].flatMap { UInt64($0) }
    static let count =
        ProcessInfo.processInfo.environment["KVD_SEEDS"].flatMap { UInt64($0) } ?? 64
    static let seeds: [UInt64] = one.map { [$0] } ?? Array(1...count)

    @Test(arguments: seeds)
    func keepsInvariantsUnderRandomFaults(_ seed: UInt64) {
        var cluster = RandomCluster(seed: seed)
        do throws(Violation) {
            for _ in 0..<2000 { try cluster.step() }
            try cluster.settle()
        } catch {
            Issue.record(
                """
                \(error), step \(cluster.now); \
                again: KVD_SEED=\(seed) swift test --filter survives
                """)
        }
    }

    /// The same seed gives the same run, and the runs commit and read something.
    @Test func isDeterministic() throws {
        var committed: UInt64 = 0
        var reads = 0
        for seed in 1...8 as ClosedRange<UInt64> {
            var runs: [RandomCluster] = []
            for _ in 0..<2 {
                var cluster = RandomCluster(seed: seed)
                for _ in 0..<500 { try cluster.step() }
                runs.append(cluster)
            }
            #expect(runs[0].trace == runs[1].trace)
            committed += runs[0].judge.committedCount
            reads += runs[0].readsAnswered
        }
        #expect(committed > 200)
        #expect(reads > 20)
    }
}

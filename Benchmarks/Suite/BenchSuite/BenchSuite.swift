import ArgumentParser
import LoadGenerator

/// Starts servers, measures them with `LoadGenerator`, and writes tables and plots.
///
///     ServerProgram ─▶ ServerCluster ─▶ Suite ─▶ SuiteResult ─┬─▶ SuiteReport   Markdown
///     kvd, etcd, …     its processes    in turns results.json └─▶ SuitePlots    SVG
///
/// `ServerComparison`, `SnapshotComparison` and `TLSComparison` are shorter runs for one question
/// each. `RestartTrials`, `CatchUpTrials` and `DistanceTrials` run alone or as parts of the suite.
/// `ThreadTrials` and `ReplicationTrial` show what a host with more cores could do.
/// `MachineFloor` and `TestGenerator` measure the machine and the generator, which bound all
/// other figures. `Commands/` has the command line of `kvd-bench`.
package enum BenchSuite {
    package static func main() {
        do {
            var command = try KvdBench.parseAsRoot()
            try command.run()
        } catch let error as BenchError {
            Console.note("\(error)")
            KvdBench.exit(withError: ExitCode.failure)
        } catch {
            KvdBench.exit(withError: error)
        }
    }
}

import Glibc
import LoadGenerator
import Platform
import TestSupport

/// Kills a leader under load.
enum Failover {
    private static let ratePerSecond = 100
    /// The load before and after the kill, and how long an election may take.
    private static let load: Duration = .seconds(6)
    private static let killAfter: Duration = .seconds(1)
    private static let answerTimeout: Duration = .seconds(2)

    /// Returns the longest time between two acknowledged writes while a member is killed.
    ///
    /// Writes go to all members at a constant rate. Requests that wait for the dead leader keep
    /// their connections, so there are enough connections for all of them.
    static func measure(
        _ cluster: ServerCluster, killing index: Int, with testbed: Testbed
    ) throws(BenchError) -> Double {
        var plan = BenchPlan(.put, cluster.endpoints)
        plan.keyCount = 1000
        plan.connectionCount = 3 * ratePerSecond * Int(answerTimeout.inSeconds)
        plan.ratePerSecond = ratePerSecond
        plan.limit = .duration(load)
        plan.answerTimeout = answerTimeout
        let process = cluster.members[index].process.id
        let killer = WorkerThread(named: "killer") {
            usleep(UInt32(killAfter.inSeconds * 1e6))
            kill(process, SIGKILL)
        }
        defer { killer.join() }
        let result = try testbed.load(plan)
        let end = result.recorder.measureFrom + load.nanosecondsClamped
        let last = result.recorder.lastAnswer
        // Without an answer after the kill, the time until the end is what is known.
        let gap = max(result.recorder.answerGapMax, end > last ? end - last : 0)
        return (Double(gap) / 1e7).rounded() / 100
    }
}

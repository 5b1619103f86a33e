import Cluster
import MemberDriver
import Models
import RaftModel
import StateMachine
import Storage
import StorageIO

extension Host {
    /// Checks that a start finds everything that was reported durable.
    ///
    /// The log must be as it was after some of the batches that were written since. Each group of
    /// batches is there as a whole or not at all.
    func checkRecovery(_ start: MemberStart<SimulatedStorage>) {
        let log = start.log
        let found = ObservedLog(
            base: start.replayed.end, entries: log.entries, hardState: log.hardState)
        if hasBitRot, !start.isRejoining {
            hasBitRot = false
            simulator.coverage.count(.rotHarmless)
        }
        guard start.isRestart, !start.isRejoining, !start.isFounding else { return }
        var expected = durable
        var isKnown = found.agrees(with: expected)
        for batch in submitted where !isKnown {
            expected.write(
                snapshot: batch.snapshot, entries: batch.entries, hardState: batch.hardState)
            isKnown = found.agrees(with: expected)
        }
        guard isKnown else {
            simulator.violation = Violation(
                "what was durable is remembered",
                "\(id) had a log up to \(durable.lastIndex), of term "
                    + "\(durable.term(at: durable.lastIndex) ?? 0), and starts with one up to "
                    + "\(found.lastIndex), of term \(log.lastTerm)")
            return
        }
        checkVote(found)
    }

    private func checkVote(_ found: ObservedLog) {
        let isOlder =
            found.term < durable.term
            || (found.term == durable.term && durable.vote != .none && found.vote != durable.vote)
        guard isOlder else { return }
        simulator.violation = Violation(
            "votes are remembered",
            "\(id) had voted for \(durable.vote) in term \(durable.term), and starts in term "
                + "\(found.term) with a vote for \(found.vote)")
    }
}

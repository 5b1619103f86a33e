import RaftModel
import Testing

@testable import Raft

/// Copies of disks repeat term 2. Each byte of a log's text is an entry, and a space an empty one.
@Suite struct DivergenceTests {
    private func entries(_ text: String, term: UInt64 = 2) -> [Entry] {
        zip(1..., text.utf8).map { Entry(term: term, index: $0, data: $1 == 32 ? [] : [$1]) }
    }

    private func member(_ id: MemberID, _ log: [Entry], commit: UInt64 = 0) -> Raft {
        var configuration = Raft.Configuration(id: id, electionTicks: 10, seed: 1)
        configuration.features.preVote = false
        var raft = Raft(
            configuration,
            restored: Raft.RestoredState(
                hardState: HardState(term: 2, commit: commit),
                snapshot: SnapshotMetadata(confState: ConfState(members: [1, 2, 3])),
                entries: log))
        for peer: MemberID in [1, 2] { raft.setIsKvd(peer, true) }
        raft.settle()
        return raft
    }

    /// Returns member 1 as the leader of term 3, and its first append to member 2.
    private func leader(_ log: [Entry]) throws -> (raft: Raft, probe: Message) {
        var raft = member(1, log)
        raft.campaign()
        raft.settle()
        raft.step(Message(.voteResponse, to: 1, from: 3, term: 3))
        let probe = try #require(raft.settle().messages.first { $0.to == 2 && $0.kind == .append })
        return (raft, probe)
    }

    private func response(of follower: inout Raft, to append: Message) throws -> Message {
        follower.step(append)
        return try #require(follower.settle().messages.first { $0.kind == .appendResponse })
    }

    @Test(arguments: [("ab", false), ("abc", false), ("a", false), ("ax", true), ("axc", true)])
    func aProbeIdentifiesTheEntryBeforeIt(log: String, diverges: Bool) throws {
        let probe = try leader(entries("ab")).probe
        #expect(member(2, entries(log)).diverges(from: probe) == diverges)
    }

    @Test(arguments: [("a  ", false), ("x  ", true), ("ab ", true)])
    func emptyEntriesDoNotHideADifference(log: String, diverges: Bool) throws {
        let probe = try leader(entries("a  ")).probe
        #expect(member(2, entries(log)).diverges(from: probe) == diverges)
    }

    @Test func entriesOfOtherTermsAndOfFoundersAreNoRivals() throws {
        let founding = entries("xy", term: 1)
        #expect(try !member(2, founding).diverges(from: leader(entries("ab")).probe))
        #expect(try !member(2, founding).diverges(from: leader(entries("ab", term: 1)).probe))
        let append = Message(.append, to: 2, from: 1, term: 2, entries: entries("ab", term: 1))
        #expect(!member(2, founding).diverges(from: append))
    }

    /// A leader that reads its log from disk has no fingerprint for its probe.
    @Test func aRefusalMakesTheLeaderRepeatUncommittedEntries() throws {
        var (raft, probe) = try leader(entries("abcd"))
        var follower = member(2, entries("ax"), commit: 1)
        try raft.step(response(of: &follower, to: probe))
        probe = try #require(raft.settle().messages.first { $0.to == 2 })
        probe.fingerprint = 0
        #expect(probe.index == 1 && follower.diverges(from: probe))
    }

    @Test(arguments: [("ab", false), ("ax", true), ("abcde", true)])
    func aLeaderComparesACommitIndexThatItHasNotSent(log: String, diverges: Bool) throws {
        let raft = try leader(entries("ab")).raft
        var follower = member(2, entries(log), commit: UInt64(log.utf8.count))
        let old = Message(.append, to: 2, from: 1, term: 3, logTerm: 2, index: 1)
        #expect(try raft.diverges(from: response(of: &follower, to: old)) == diverges)
    }

    @Test(arguments: [("ab", false), ("abcde", true)])
    func aProposalTellsHowMuchItsSenderHasCommitted(log: String, diverges: Bool) throws {
        var follower = member(2, entries(log), commit: UInt64(log.utf8.count))
        follower.step(Message(.heartbeat, to: 2, from: 1, term: 3))
        try follower.proposeInOrder([Entry(data: [1])], run: 1)
        let proposal = try #require(follower.settle().messages.first { $0.kind == .propose })
        #expect(try leader(entries("ab")).raft.diverges(from: proposal) == diverges)
    }

    @Test func anEtcdGetsNeitherFingerprintsNorLowerHints() throws {
        var follower = member(2, entries("abc"), commit: 2)
        let old = Message(.append, to: 2, from: 3, term: 3, logTerm: 2, index: 1)
        #expect(try response(of: &follower, to: old).rejectHint == 0)
        let ahead = Message(.append, to: 2, from: 3, term: 3, logTerm: 2, index: 9)
        #expect(try response(of: &follower, to: ahead).rejectHint == 3)
    }

    /// Members of different releases compare it. The value is from another implementation of FNV.
    @Test func aFingerprintNeverChanges() {
        let entry = Entry(term: 3, index: 7, data: Array(0..<100))
        #expect(entry.fingerprint == 0x707a_cc39_caa6_243f)
    }
}

import RaftModel
import Testing

@testable import Raft

/// Windows, backlogs, and entries from the owner's disk. Each entry has 100 bytes.
@Suite struct FlowTests {
    private static let data = [UInt8](repeating: 7, count: 68)

    private func entries(_ indices: ClosedRange<UInt64>) -> [Entry] {
        indices.map { Entry(term: 1, index: $0, data: Self.data) }
    }

    private func answer(_ index: UInt64, from member: MemberID, hint: UInt64? = nil) -> Message {
        Message(
            .appendResponse, to: 1, from: member, term: 1, logTerm: hint == nil ? 0 : 1,
            index: index, reject: hint != nil, rejectHint: hint ?? 0)
    }

    /// Returns a leader that has compacted 1000 entries which member 3 lacks.
    private func compactedLeader() throws -> Raft {
        var raft = Raft.of(3, as: .leader) {
            ($0.readsCompactedEntries, $0.messageBytesMax, $0.inFlightBytesMax) = (true, 200, 600)
        }
        try raft.propose(entries(2...1000))
        raft.settle()
        raft.step(answer(1000, from: 2))
        raft.settle()
        raft.compact(through: 1000)
        raft.unreachable(3)
        return raft
    }

    private func takeWanted(_ raft: inout Raft) throws -> Raft.EntriesWanted {
        let ready = raft.takeReady()
        return try #require(ready?.entriesWanted.first)
    }

    @Test(arguments: [false, true])
    func heartbeatAnswersSendNoMoreEntries(isProbing: Bool) throws {
        var raft = Raft.of(2, as: .leader) {
            ($0.messageBytesMax, $0.inFlightBytesMax) = (200, 600)
        }
        if isProbing { raft.unreachable(2) }
        try raft.propose(entries(2...50))
        var appends = raft.settle().messages
        for _ in 0..<10 {
            raft.tick()
            raft.step(Message(.heartbeatResponse, to: 1, from: 2, term: 1))
            appends += raft.settle().messages.filter { $0.kind == .append }
        }
        #expect(appends.flatMap(\.entries).count == (isProbing ? 2 : 6))
        #expect(appends.count { $0.entries.isEmpty } == 10)
    }

    @Test func compactedEntriesAreRequestedOnceAndFillTheWindow() throws {
        var raft = try compactedLeader()
        let probe = try takeWanted(&raft)
        #expect(probe.first == 2 && probe.last == Raft.LogPosition(index: 1000, term: 1))
        #expect(raft.takeReady() == nil)
        #expect(raft.entriesRead(entries(2...9), previousTerm: 1, for: probe).count == 2)
        raft.step(answer(3, from: 3))
        let next = try takeWanted(&raft)
        #expect(raft.entriesRead(entries(4...20), previousTerm: 1, for: next).count == 6)
        #expect(raft.settle().messages.map(\.index) == [3, 5, 7])
        // The term of entry 9 is not in memory, but the empty append needs it.
        raft.tick()
        raft.settle()
        raft.step(Message(.heartbeatResponse, to: 1, from: 3, term: 1))
        let empty = try #require(raft.settle().messages.first)
        #expect(empty.index == 9 && empty.logTerm == 1 && empty.entries.isEmpty)
    }

    @Test func entriesThatTheFollowerNoLongerNeedsAreDropped() throws {
        var raft = try compactedLeader()
        let wanted = try takeWanted(&raft)
        raft.step(answer(7, from: 3))
        #expect(raft.entriesRead(entries(2...3), previousTerm: 1, for: wanted).isEmpty)
        #expect(try takeWanted(&raft).first == 8)
    }

    @Test(arguments: [false, true]) func aFailedReadLeadsToASnapshot(isDamaged: Bool) throws {
        var raft = try compactedLeader()
        raft.entriesUnavailable(try takeWanted(&raft), isDamaged: isDamaged)
        #expect(raft.takeReady()?.snapshotsWanted.map(\.indexMin) == [isDamaged ? 1000 : 2])
    }

    /// The follower's entries after 500 conflict, and its hints go back by one only.
    @Test func aLongConflictAmongCompactedEntriesTakesFewReads() throws {
        var raft = try compactedLeader()
        let i = try #require(raft.members.position(of: 3))
        raft.members.all[i].next = 1000
        var (wanted, count) = (try takeWanted(&raft), 0)
        while wanted.first > 501 {
            raft.entriesRead(entries(wanted.first...wanted.first), previousTerm: 1, for: wanted)
            raft.step(answer(wanted.first - 1, from: 3, hint: wanted.first - 1))
            (wanted, count) = (try takeWanted(&raft), count + 1)
        }
        #expect(count < 10)
    }

    @Test func aFollowerTakesNoEntriesWhileItsDiskIsBehind() {
        var raft = Raft.of(3, as: .follower) { $0.backlogBytesMax = 300 }
        func append(_ index: UInt64) {
            raft.step(
                Message(
                    .append, to: 1, from: 2, term: 1, logTerm: index > 1 ? 1 : 0, index: index - 1,
                    entries: entries(index...index)))
        }
        for index in 1...9 as ClosedRange<UInt64> { append(index) }
        #expect(raft.lastIndex == 3)
        // Uncommitted entries do not count once they are durable.
        raft.settle()
        append(4)
        #expect(raft.lastIndex == 4)
    }

    @Test func forwardedProposalsWaitForRoomAndAreNotLost() throws {
        var raft = Raft.of(2, as: .leader) { $0.backlogBytesMax = 300 }
        try raft.propose(entries(2...4))
        raft.step(
            Message(
                .propose, to: 1, from: 2, term: 1, logTerm: 9, index: 1, entries: entries(5...5)))
        for _ in 0..<50 { raft.tick() }
        raft.settle()
        #expect(raft.lastIndex == 4)
        raft.step(answer(4, from: 2))
        raft.settle()
        #expect(raft.lastIndex == 5)
    }
}

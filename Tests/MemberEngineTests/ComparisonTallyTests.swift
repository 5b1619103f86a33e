import MemberEngine
import RaftModel
import StateMachine
import Testing

@testable import MemberDriver

@Suite struct ComparisonTallyTests {
    /// Each word is a member: `e` for an etcd, `t` for a trusted and steady one, `l` for a learner
    /// or `k` for a kvd. Then comes `=` for equal, `k` for other keys, `s` for other settings, or
    /// `?`.
    private func tally(_ words: String) -> ComparisonTally {
        let peers = words.split(separator: " ").enumerated().map { place, word in
            ComparisonTally.Peer(
                id: MemberID(UInt64(place + 1)), isEtcd: word.first != "k",
                isVoter: word.first != "l",
                finding: word.last == "s" ? .otherSettings("") : .unknown,
                hasSameKeys: word.last == "?" ? nil : word.last != "k",
                isTrusted: word.first == "t", isSteady: word.first == "t"
            )
        }
        return ComparisonTally(peers: peers, isVoter: true)
    }

    @Test(arguments: [
        ("e= e=", KeyCheck.Verdict.equal), ("e= ek", .equal), ("ek ek", .differs),
        ("tk e?", .differs), ("ek e?", .unclear), ("tk k=", .differs),
        ("ek", .differs), ("e? k=", .pending), ("k= k?", .equal), ("ek k=", .unclear),
        ("ek k?", .unclear), ("ek kk", .differs), ("es k=", .differs), ("ek ek k= k=", .differs),
        ("ls k=", .unclear), ("lk", .unclear), ("lk ek", .differs),
    ])
    func theEtcdsDecideUnlessOneStandsAgainstAMajority(words: String, verdict: KeyCheck.Verdict) {
        #expect(tally(words).verdict(isOutvoted: false) == verdict)
    }

    @Test func onlyAnotherEtcdCanShowThatOneIsCorrupt() {
        #expect(tally("e= ek").corrupt == [MemberID(2)])
        #expect(tally("k= ek").corrupt == [] && tally("e= es").corrupt == [])
    }

    @Test func onlyAGapThatLastsWhileTheLogRestsIsADifference() {
        var gap = RevisionGap()
        for index in [nil, nil, nil, 8, 9, 9] as [UInt64?] { gap.note(4, own: 5, restingAt: index) }
        #expect(gap.revision == 4 && gap.finding == .unknown)
        gap.note(4, own: 5, restingAt: 9)
        #expect(gap.finding == .otherRevision("revision 5, and etcd has 4"))
        gap.note(5, own: 5, restingAt: 9)
        #expect(gap.revision == nil && gap.finding == .unknown)
    }

    @Test func aLargeStoreIsHashedSeldom() {
        var schedule = HashSchedule(interval: 600)
        schedule.hashed(7, taking: 4, now: 0)
        #expect(!schedule.isDue(revision: 8, now: 199) && schedule.isDue(revision: 8, now: 200))
        #expect(!schedule.isDue(revision: 7, now: 599) && schedule.isDue(revision: 7, now: 600))
        for isFirst in [true, false] {
            schedule.hashed(7, taking: 4, now: 0)
            schedule.suspect(now: 1)
            #expect(schedule.isDue(revision: 8, now: 1) == isFirst)
        }
    }
}

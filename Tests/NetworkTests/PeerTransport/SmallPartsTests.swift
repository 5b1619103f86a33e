import Addresses
import NIOCore
import Platform
import RaftModel
import Testing

@testable import PeerTransport

@Suite struct SmallPartsTests {
    @Test func urlsRotate() throws {
        let urls = try EndpointURL.list("http://a:1,http://b:2,http://c:3")
        var picker = URLPicker(urls)
        #expect(picker.current == urls[0])
        picker.failed(urls[0])
        #expect(picker.current == urls[1])
        // Two streams and a POST fail on the same URL. That is one step, not three.
        picker.failed(urls[0])
        #expect(picker.current == urls[1])
        picker.failed(urls[1])
        picker.failed(urls[2])
        #expect(picker.current == urls[0])
    }

    @Test func urlsAreReplaced() throws {
        let urls = try EndpointURL.list("http://a:1,http://b:2")
        var picker = URLPicker(urls)
        picker.failed(urls[0])
        let isMoved = picker.replace(with: urls.reversed(), isWorking: true)
        #expect(!isMoved)
        #expect(picker.current == urls[1])
        let isMovedNow = picker.replace(with: [urls[0]], isWorking: false)
        #expect(isMovedNow)
        #expect(picker.current == urls[0])
    }

    /// The URLs were changed before the peer moved.
    @Test func aFormerURLStaysUntilANewOneWorks() throws {
        let urls = try EndpointURL.list("http://old:1,http://new:2,http://new:3")
        var picker = URLPicker([urls[0]])
        func replace(_ isWorking: Bool) -> Bool {
            picker.replace(with: Array(urls[1...]), isWorking: isWorking)
        }
        #expect(!replace(true))
        #expect(picker.current == urls[0])
        // The same URLs are set with every change of membership.
        #expect(!replace(false))
        #expect(picker.current == urls[0])
        #expect((0..<3).map { _ in picker.nextUntried() } == [urls[1], urls[2], urls[1]])
        // The connection fails. The new URLs are tried first, then the former one.
        var tried: [EndpointURL] = []
        for _ in 0..<4 {
            picker.failed(picker.current)
            tried.append(picker.current)
        }
        #expect(tried == [urls[1], urls[2], urls[0], urls[1]])
        picker.worked(urls[1])
        #expect(picker.former == nil && picker.all == Array(urls[1...]))
        #expect(picker.current == urls[1])
    }

    @Test(arguments: [false, true])
    func newURLsAreProbedAfterAReturnToTheFormerOne(hasNewOneFailed: Bool) throws {
        let urls = try EndpointURL.list("http://old:1,http://new:2")
        var picker = URLPicker([urls[0]])
        let isMoved = picker.replace(with: [urls[1]], isWorking: false)
        #expect(isMoved && picker.nextUntried() == nil)
        if hasNewOneFailed { picker.failed(urls[1]) }
        picker.worked(urls[0])
        #expect(picker.current == urls[0] && picker.nextUntried() == urls[1])
    }

    /// A new URL that answers probes but gives no stream is not probed again.
    @Test func aNewURLIsUsedWhenItAnswers() throws {
        let urls = try EndpointURL.list("http://old:1,http://new:2")
        var picker = URLPicker([urls[0]])
        let isMoved = picker.replace(with: [urls[1]], isWorking: true)
        let isUsed = picker.use(urls[1])
        #expect(!isMoved && isUsed && picker.current == urls[1])
        picker.failed(urls[1])
        #expect(picker.current == urls[0] && picker.nextUntried() == nil)
        let isUsedAgain = picker.use(urls[1])
        #expect(!isUsedAgain)
        picker.worked(urls[0])
        #expect(picker.former == urls[0])
    }

    @Test func featuresTravelAsNames() {
        #expect(PeerFeatures(header: PeerFeatures.supported.header) == .supported)
        #expect(PeerFeatures(header: nil) == [])
        #expect(PeerFeatures(header: "future, prevote ,,readindex") == [.preVote, .readIndex])
        #expect(PeerFeatures(rawValue: 1 << 30).header == "")
    }

    @Test func checksMessages() {
        let (local, peer) = (MemberID(1), MemberID(2))
        func check(_ message: Message, from other: MemberID? = MemberID(2)) -> MessageCheck {
            MessageCheck.check(message, local: local, peer: other)
        }
        let good = Message(
            .append, to: local, from: peer, term: 3, logTerm: 2, index: 7,
            entries: [Entry(term: 2, index: 8), Entry(term: 3, index: 9)])
        #expect(check(good) == .deliver)
        #expect(check(good, from: nil) == .deliver)
        #expect(check(good, from: MemberID(3)) == .refuse(.sentBy(peer)))
        var bad = good
        bad.to = MemberID(9)
        #expect(check(bad) == .refuse(.addressedTo(MemberID(9))))
        bad = good
        bad.entries[1].index = 10
        #expect(check(bad) == .refuse(.brokenEntries))
        bad = good
        bad.entries[1].term = 4
        #expect(check(bad) == .refuse(.brokenEntries))
        bad = good
        bad.index = .max
        #expect(check(bad) == .refuse(.brokenEntries))
        #expect(
            check(Message(.snapshot, to: local, from: peer)) == .refuse(.missingSnapshot))
        #expect(check(Message(.vote, to: local)) == .refuse(.sentBy(.none)))
        for kind in Message.Kind.allCases where [0, 1, 10, 11, 12].contains(kind.rawValue) {
            #expect(check(Message(kind, to: local, from: peer)) == .ignore)
        }
    }

    @Test func healthSmoothesRoundTrips() {
        var health = PeerHealth()
        health.answered(roundTrip: .milliseconds(8), clockDifference: .zero)
        health.answered(roundTrip: .milliseconds(16), clockDifference: .milliseconds(-3))
        #expect(health.smoothedRoundTrip == .milliseconds(9))
        #expect(health.lastRoundTrip == .milliseconds(16))
        health.lost()
        #expect(!health.isHealthy && health.lossCount == 1 && health.probeCount == 3)
    }
}

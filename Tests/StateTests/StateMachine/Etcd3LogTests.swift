import Cluster
import V2Store
import RaftModel
import StateMachine
import Testing

/// Entries that only etcd 3 writes.
@Suite struct Etcd3LogTests {
    /// An `InternalRaftRequest` with a put and a header.
    private static let v3Put: [UInt8] = [0x22, 3, 0x0a, 1, 0x6b, 0xa2, 0x06, 2, 0x08, 1]
    private let state = MemberState()

    @discardableResult private func apply(_ kind: Entry.Kind, _ data: [UInt8]) -> Applied {
        let entry = Entry(kind: kind, term: 1, index: state.appliedIndex + 1, data: data)
        return state.apply(entry, monotonic: 0, wall: 0)
    }

    private func isAccepted(_ data: [UInt8]) -> Bool {
        switch apply(.normal, data) {
        case .unknown: false
        case .command(let outcome): if case .versionTooHigh? = outcome.note { false } else { true }
        default: true
        }
    }

    private func setVersion(_ version: String) -> Bool {
        let path = Array(StorePath.version.utf8)
        return isAccepted(Request(method: .put, path: path, value: Array(version.utf8)).encoded())
    }

    private func add(_ id: UInt64, isLearner: Bool = false, context: String? = nil) {
        let json = context ?? #"{"id":\#(id),"peerURLs":["http://m\#(id):1"]}"#
        var change = ConfChange(kind: .add, member: MemberID(id), context: Array(json.utf8))
        change.isLearner = isLearner
        apply(.confChange, change.encoded())
    }

    private func expectSameAfterASnapshot() {
        let restored = MemberState()
        restored.restore(state.image(), monotonic: 0)
        #expect(restored.membership == state.membership)
    }

    @Test func v3RequestsAreSkippedWhileTheLogIsEtcd3s() {
        #expect(isAccepted(Self.v3Put) && !isAccepted([0x22, 0]))
        #expect(setVersion("3.4.0") && isAccepted(Self.v3Put))
        #expect(setVersion("2.3.0") && !isAccepted(Self.v3Put))
        #expect(!setVersion("2.4.0") && !setVersion("4.0.0"))
    }

    @Test func aLearnerVotesOnceItIsPromoted() throws {
        add(1)
        add(2, isLearner: true)
        #expect(state.membership.ids == [MemberID(1)])
        #expect(state.membership.enrolled(MemberID(2))?.isEtcdLearner == true)
        expectSameAfterASnapshot()
        let index = state.v2Store.currentIndex
        add(2, context: #"{"id":2,"peerURLs":null,"isPromote":true}"#)
        #expect(state.membership[MemberID(2)]?.peerURLs == ["http://m2:1"])
        #expect(state.membership.learners.isEmpty && state.v2Store.currentIndex == index + 1)
        expectSameAfterASnapshot()
    }

    /// Two clients add the same URL in one second, and one of them asks for a learner.
    @Test(arguments: [false, true]) func aLearnerIsNoNewcomer(isLearnerFirst: Bool) {
        add(1)
        if isLearnerFirst { add(2, isLearner: true) }
        let context = Array(#"{"id":2,"peerURLs":["http://m2:1"]}"#.utf8)
        let newcomer = ClusterCommand.setLearner(MemberID(2), context: context, replacing: nil)
        apply(.normal, newcomer.entryData(id: 1))
        if !isLearnerFirst { add(2, isLearner: true) }
        #expect(state.membership.isEtcdLearner(MemberID(2)))
        expectSameAfterASnapshot()
    }

    @Test func changesThatEtcdRefusedChangeNothing() {
        add(1)
        add(2, isLearner: true)
        let (membership, index) = (state.membership, state.v2Store.currentIndex)
        add(3, isLearner: true)
        add(1, context: #"{"id":1,"peerURLs":null,"isPromote":true}"#)
        add(4, context: #"{"id":4,"peerURLs":null,"isPromote":true}"#)
        #expect(state.membership == membership && state.v2Store.currentIndex == index)
    }

    @Test func aLearnerIsRemovedByAConfChange() {
        add(1)
        add(2, isLearner: true)
        apply(.confChange, ConfChange(kind: .remove, member: MemberID(2)).encoded())
        #expect(state.membership.listed.count == 1 && state.membership.removed == [MemberID(2)])
        expectSameAfterASnapshot()
    }
}

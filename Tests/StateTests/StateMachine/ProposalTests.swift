import RaftModel
import StateMachine
import Testing
import V3Model

@Suite struct ProposalTests {
    private let put = Request(method: .put, path: Array("/1/k".utf8), value: [0, 255])

    private func entryData(id: UInt64, expiration: Int64) -> [UInt8] {
        var expected = put
        (expected.id, expected.expiration) = (id, expiration)
        return expected.encoded()
    }

    /// What the engine makes of a proposal.
    private struct Judged: Equatable {
        let data: [UInt8]
        let timeToLive: Int64?
        let addedBytes: Int?
        let demand: [Int]
        let growth: Growth
        let hasByteNames: Bool

        init(_ proposal: Proposal, id: UInt64, in state: MemberState) {
            data = proposal.entryData(id: id, expiration: 9)
            (timeToLive, addedBytes) = (proposal.timeToLive, state.v3AddedBytes(by: proposal))
            let wanted = state.demand(of: proposal)
            demand = [wanted.bytes, wanted.marginBytes, wanted.deletedCount]
            (growth, hasByteNames) = (state.growth(by: proposal), proposal.hasByteNames)
        }
    }

    /// The long name gives the header a length of two bytes, but only with a long id.
    @Test(arguments: [1, 300, 1 << 62, UInt64.max], [0, 120, 20_000])
    func aBufferChangesNoProposal(id: UInt64, size: Int) {
        let (key, value) = (Array("k".utf8), [UInt8](repeating: 7, count: size))
        let write = PutRequest(key: key, value: value, lease: 5)
        let commands: [V3Command] = [
            .put(write), .put(PutRequest(key: key, ignoreValue: true)),
            .put(PutRequest(key: Array("compact_rev_key".utf8), value: [1])),
            .txn(TxnRequest(success: [.put(write)], failure: [.range(RangeRequest(key: key))])),
            .txn(TxnRequest(success: [.put(write), .deleteRange(DeleteRangeRequest(key: [1]))])),
            .auth(.roleAdd(AuthRoleAddRequest(name: "r"))),
        ]
        let caller = Caller(username: String(repeating: "u", count: size), authRevision: 3)
        let state = MemberState()
        var (buffer, items, expected) = (ProposalBuffer(), [ProposalBuffer.Item](), [Judged]())
        func add(_ proposal: Proposal) {
            items.append(buffer.add(proposal))
            expected.append(Judged(proposal, id: id, in: state))
        }
        for command in commands {
            add(Proposal(.v3(V3Entry(command))))
            add(Proposal(.v3(V3Entry(command, by: caller))))
        }
        add(Proposal(.v3Switch))
        Request(method: .put, path: put.path, value: value).withView {
            add(Proposal(.v2($0), timeToLive: 3))
        }
        let sent = buffer.take()
        for (item, expected) in zip(items, expected) {
            var judged: Judged?
            sent.withProposal(item) { judged = Judged($0, id: id, in: state) }
            #expect(judged == expected)
        }
    }

    @Test func aLateExpirationMakesTheSameEntry() {
        var data = put.withView { Proposal(.v2($0), timeToLive: 3).entryData(id: 7) }
        Proposal.setExpiration(9, in: &data)
        #expect(data == entryData(id: 7, expiration: 9))
    }
}

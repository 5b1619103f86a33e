import RaftModel
import StateMachine
import Testing

@Suite struct ProposalTests {
    private let put = Request(method: .put, path: Array("/1/k".utf8), value: [0, 255])

    private func entryData(id: UInt64, expiration: Int64) -> [UInt8] {
        var expected = put
        (expected.id, expected.expiration) = (id, expiration)
        return expected.encoded()
    }

    @Test func aDetachedProposalMakesTheSameEntry() {
        let detached = put.withView { Proposal(.v2($0), timeToLive: 3).detached() }
        var (data, timeToLive): ([UInt8], Int64?) = ([], nil)
        detached.withProposal {
            (data, timeToLive) = ($0.entryData(id: 7, expiration: 9), $0.timeToLive)
        }
        #expect(data == entryData(id: 7, expiration: 9))
        #expect(timeToLive == 3)
    }

    @Test func aLateExpirationMakesTheSameEntry() {
        var data = put.withView { Proposal(.v2($0), timeToLive: 3).entryData(id: 7) }
        Proposal.setExpiration(9, in: &data)
        #expect(data == entryData(id: 7, expiration: 9))
    }
}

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

    /// The long name gives the header a length of two bytes, but only with a long id.
    @Test(arguments: [0, 1, 300, 1 << 62, UInt64.max], [0, 120, 20_000])
    func anIdIsInsertedAsTheEncoderWritesIt(id: UInt64, size: Int) {
        let put = V3Command.put(PutRequest(key: [1], value: [UInt8](repeating: 7, count: size)))
        let caller = Caller(username: String(repeating: "u", count: size), authRevision: 3)
        let commands = [
            put, .auth(.roleAdd(AuthRoleAddRequest(name: "r"))), .auth(.enable), .other,
        ]
        for var entry in commands.flatMap({ [V3Entry($0), V3Entry($0, by: caller)] }) {
            let proposal = Proposal(.v3(entry))
            entry.header.id = id
            #expect(proposal.entryData(id: id) == entry.encoded())
        }
    }

    @Test(arguments: [0, 300, UInt64.max], [0, 9, -1, Int64.max])
    func soIsAnExpiration(id: UInt64, expiration: Int64) {
        for refresh in [nil, true] {
            var request = put
            request.refresh = refresh
            let proposal = request.withView { Proposal(.v2($0), timeToLive: 3) }
            (request.id, request.expiration) = (id, expiration)
            #expect(proposal.entryData(id: id, expiration: expiration) == request.encoded())
        }
    }

    @Test func aLateExpirationMakesTheSameEntry() {
        var data = put.withView { Proposal(.v2($0), timeToLive: 3).entryData(id: 7) }
        Proposal.setExpiration(9, in: &data)
        #expect(data == entryData(id: 7, expiration: 9))
    }
}

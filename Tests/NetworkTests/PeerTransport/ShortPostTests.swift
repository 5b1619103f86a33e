import NIOCore
import NIOHTTP1
import RaftModel
import Testing

@testable import PeerTransport

@Suite struct ShortPostTests {
    private func leader(
        _ kind: Message.Kind = .heartbeat, from sender: UInt64 = 2,
        headers: HTTPHeaders = [PeerHeader.cluster: "c2"]
    ) -> MemberID? {
        let message = Message(kind, to: MemberID(1), from: MemberID(sender), term: 5)
        var post = ShortPost(
            HTTPRequestHead(version: .http1_1, method: .POST, uri: "/raft", headers: headers))
        _ = post?.append(ByteBuffer(bytes: message.encoded()))
        return post?.leader
    }

    @Test func onlyAHeartbeatToAnotherMemberNamesALeader() {
        #expect(leader() == MemberID(2))
        #expect(leader(.vote) == nil && leader(from: 1) == nil)
    }

    @Test func aBrowsersPostNamesNoLeader() {
        #expect(leader(headers: ["Content-Type": "text/plain"]) == nil)
    }
}

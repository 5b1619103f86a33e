import RaftModel
import Testing

@testable import PeerTransport

@Suite struct LargestMessageTests {
    /// `--max-request-bytes` allows a form of 128 MiB, and the path comes on top of it.
    @Test func aStreamTakesTheLargestRequestThatAMemberCanTake() throws {
        let size = 129 << 20
        var decoder = MessageStreamDecoder(
            messageBytesMax: TransportConfiguration.Bounds().streamMessageBytesMax)
        var messages: [Message] = []
        try withUnsafeBytes(of: UInt64(size).bigEndian) { try decoder.decode($0, into: &messages) }
        #expect(decoder.wantedBytes == size)
    }
}

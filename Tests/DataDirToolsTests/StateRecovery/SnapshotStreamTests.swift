import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import Testing

@Suite struct SnapshotStreamTests {
    /// Otherwise a backup without its end would pass for a whole one.
    @Test func reportsASnapshotThatCannotBeEncoded() throws {
        let image = MemberState().image(
            confState: ConfState(members: (1...5000).map { MemberID($0) }))
        let header = SnapshotHeader(
            image, member: MemberID(1), cluster: ClusterID(1), createdAt: 0)
        var stream = SnapshotStream(image, header, pieceBytes: 1000)
        do throws(StorageError) {
            while try stream.next() != nil {}
            Issue.record("the stream ends as if the snapshot was whole")
        } catch {
            #expect("\(error)".contains("Remove members"))
        }
    }
}

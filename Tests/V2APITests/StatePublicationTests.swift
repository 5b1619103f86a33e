import Foundation
import MemberEngine
import NIOEmbedded
import Testing

@testable import ClientPort
@testable import V2API

@Suite struct StatePublicationTests {
    /// The copies stand for the client threads that one client asks in turn.
    @Test func noCopyIsOlderThanOneThatWasReadBefore() {
        let node = SingleNodeLoop(EmbeddedEventLoop(), port: 1, ClientServerConfiguration())
        let first = PublishedState(node.engine)
        let publication = StatePublication(first)
        let versionsCount: UInt64 = 500_000
        Thread.detachNewThread {
            var state = first
            for version in 1...versionsCount {
                state.appliedAt.raftIndex = version
                publication.publish(state)
            }
        }
        var states = [first, first]
        var numbers: [UInt64] = [0, 0]
        var (newest, stepsBack, copy) = (UInt64(0), 0, 0)
        while newest < versionsCount {
            publication.refresh(&states[copy], &numbers[copy])
            if states[copy].appliedAt.raftIndex < newest { stepsBack += 1 }
            newest = max(newest, states[copy].appliedAt.raftIndex)
            copy = 1 - copy
        }
        #expect(stepsBack == 0)
    }
}

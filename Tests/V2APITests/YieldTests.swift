import ClientPort
import GRPCServer
import MemberEngine
import Platform
import ProcessSupport
import StateMachine
import Testing
import V3API
import V3Model

/// Long work on a real event loop lets requests in between its steps. The loop itself sends the
/// requests, so their order does not depend on the speed of the test or of a disk.
@Suite struct YieldTests {
    /// Lends the test's clients to the event loop, while the test waits.
    private final class Steps: @unchecked Sendable {
        private var left: [() throws -> Void]
        private let outcome = SleepingLock<Result<Int64, any Error>?>(nil)

        init(_ steps: [() throws -> Void]) { left = steps }

        /// Runs one step after each poll of the node's sockets. Returns the revision at the end.
        func run(on node: SingleNode) throws -> Int64 {
            try node.onLoop { _, port in if let loop = port.localLoop { self.next(on: loop) } }
            return try waitFor("the last step") { outcome.withLock { $0 } }.get()
        }

        private func next(on loop: ClientLoop) {
            guard !left.isEmpty else {
                return outcome.withLock { $0 = .success(loop.engine.v3Outline.revision) }
            }
            do { try left.removeFirst()() } catch {
                return outcome.withLock { $0 = .failure(error) }
            }
            loop.afterReadingSockets { self.next(on: loop) }
            // On a slow machine, the rest of a task outlasts any short timer.
            MachineClock.sleep(nanoseconds: 200_000)
        }
    }

    /// A watcher reads 4,096 events in a round, and its response has the revision at which its last
    /// round began. The first rounds take many more turns than the writes do.
    @Test func watchersFarBehindAndACompactionSlowNoWrite() throws {
        try SingleNode.with(clientThreads: 0) { node in
            try node.onLoop { engine, port in
                let member = V3Member(engine.configuration, settings: V3Settings())
                port.add(V3Protocol(member, transport: GRPCSettings()))
            }
            let (writer, reader) = (
                try GRPCClient(port: node.port), try GRPCClient(port: node.port)
            )
            let first = try fill(writer, revisions: 10)
            try fill(writer, revisions: 45)
            let last: DeleteRangeResponse = try writer.call(
                Self.kv + "DeleteRange", DeleteRangeRequest(key: [1, 0]))
            let streams = try (0..<30).map { _ in try reader.open("/etcdserverpb.Watch/Watch") }
            try reader.ping()

            // Every put is in its range, so it can skip none.
            var request = WatchCreateRequest(key: [1], rangeEnd: [2], startRevision: first)
            request.filters = [.noPut]
            let creation = WatchRequest.create(request)
            var calls: [GRPCStream] = []
            let watch = { for stream in streams { try stream.send(creation) } }
            let write = { calls.append(try writer.start(Self.kv + "Put", PutRequest(key: [3]))) }
            let compact = {
                let request = CompactionRequest(revision: first)
                calls.append(try writer.start(Self.kv + "Compact", request))
            }
            let polls = [() throws -> Void](repeating: {}, count: 20)
            let steps: [[() throws -> Void]] = [
                [watch], polls, [write, compact, write, write], polls,
            ]
            let revision = try Steps(steps.flatMap { $0 }).run(on: node)
            #expect(revision == last.header.revision + 3)

            for call in calls { #expect(try call.receiveBytes() != nil) }
            let responses = try streams.map { stream in
                try (0..<2).map { _ in try #require(try stream.receive() as WatchResponse?) }
            }
            #expect(responses[0][0].header.revision == last.header.revision, "the watch was first")
            #expect(responses.allSatisfy { $0[1].events.count == 1 })
            #expect(responses.map { $0[1].header.revision }.min() == last.header.revision + 3)
        }
    }

    private static let kv = "/etcdserverpb.KV/"

    /// Writes a hundred keys in each revision, and returns the last revision.
    @discardableResult
    private func fill(_ client: GRPCClient, revisions: Int) throws -> Int64 {
        let request = TxnRequest(success: (0..<100).map { .put(PutRequest(key: [1, $0])) })
        return try (0..<revisions).map { _ in
            (try client.call(Self.kv + "Txn", request) as TxnResponse).header.revision
        }.last ?? 0
    }
}

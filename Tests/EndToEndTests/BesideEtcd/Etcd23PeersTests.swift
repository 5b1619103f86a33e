import Foundation
import ProcessSupport
import RaftModel
import Storage
import StorageIO
import TestSupport
import TestTraits
import Testing

/// A kvd among etcd 2.3.8 members, which a replay of captured traffic stands for. kvd joins as the
/// captured m2, receives the snapshot and entries of the capture, and becomes the leader when the
/// others fall silent.
@Suite(.long, .serialized) struct Etcd23PeersTests {
    private static let lastCaptured: UInt64 = 5676

    private func start(_ etcds: ReplayedMembers, _ folder: TemporaryDirectory) throws -> KvdProcess
    {
        let own = try MemberSetup("m2", in: folder, ports: [etcds.clientPort, etcds.peerPort])
        let others = etcds.ports.map { "http://127.0.0.1:\($0)" }
        let kvd = try own.start(
            .otherFlags,
            adding: MemberSetup.slowTiming + [
                "--initial-cluster", "m1=\(others[0]),m2=\(own.peerURL),m3=\(others[1])",
                "--initial-cluster-state", "existing",
            ])
        try kvd.waitForLog("listening for client requests")
        return kvd
    }

    private func heartbeat(_ term: UInt64 = 2, commit: UInt64 = 0) -> Message {
        Message(
            .heartbeat, to: ReplayedMembers.m2, from: ReplayedMembers.m3, term: term,
            commit: commit)
    }

    private func last(
        _ kind: Message.Kind, _ etcds: ReplayedMembers,
        where isWanted: (Message) -> Bool = { _ in
            true
        }
    ) -> Message? {
        etcds.posted.last { $0.kind == kind && isWanted($0) }
    }

    /// Searches all messages that kvd has sent.
    private func checkWords(_ etcds: ReplayedMembers) throws {
        for body in etcds.bodies {
            let message = try Message.decode(body)
            #expect((2...9).contains(message.kind.rawValue), "\(message.kind)")
            #expect(message.context.isEmpty, "a context in \(message.kind)")
            #expect(message.from == ReplayedMembers.m2)
            #expect(message.encoded() == body)
            if message.kind == .propose {
                #expect(message.entries.count == 1 && message.term == 0)
                #expect(message.entries.allSatisfy { $0.term == 0 && $0.index == 0 })
            }
        }
        let requests = etcds.asked.map(\.head).filter { $0.contains(" /raft") }
        for head in requests where !head.hasPrefix("GET /raft/probing") {
            let lines = head.split(separator: "\r\n").map(String.init)
            for line in [
                "X-Etcd-Cluster-Id: d1e696e5d3cb959e", "X-Server-From: 5bc90d109e469951",
                "X-Server-Version: 2.3.8", "X-Min-Cluster-Version: 2.2.0",
                "X-Peerurls: http://127.0.0.1:\(etcds.peerPort)",
            ] { #expect(lines.contains(line), "\(line) in \(head)") }
            let isStream = head.hasPrefix("GET /raft/stream/")
            #expect(isStream == lines.contains { $0.hasPrefix("X-Raft-To: ") }, "\(head)")
            #expect(!head.contains("/raft/snapshot"), "\(head)")
        }
    }

    /// Joins, and returns when kvd has all captured entries.
    private func follow(_ etcds: ReplayedMembers) throws {
        // The leader expects a follower with its log, and kvd's is empty.
        try waitUntil("its answer to a heartbeat") {
            let status = try etcds.post(heartbeat())
            #expect(status == 204)
            return last(.heartbeatResponse, etcds) != nil
        }
        let append = Message(
            .append, to: ReplayedMembers.m2, from: ReplayedMembers.m3, term: 2, logTerm: 2,
            index: 5643, commit: 5643)
        let status = try etcds.post(append)
        #expect(status == 204)
        try waitUntil("a refusal") { last(.appendResponse, etcds) != nil }
        let refusal = try #require(last(.appendResponse, etcds))
        #expect(refusal.reject && refusal.rejectHint == 0 && refusal.index == 5643)
        #expect(refusal.term == 2 && refusal.to == ReplayedMembers.m3)

        // As captured, three times. A 2.3 leader repeats a snapshot while it is being installed.
        let snapshot = try etcds.captured("post-msgsnap.req.http")
        for _ in 0..<3 {
            let client = try HTTPConnection(port: etcds.peerPort)
            try client.send(snapshot)
            let status = try client.response(to: "POST").status
            #expect(status == 204)
        }
        try waitUntil("its acknowledgement") {
            last(.appendResponse, etcds) { !$0.reject && $0.index == 5564 } != nil
        }
        // kvd has its peers' URLs from the snapshot, and dials them.
        let leader = etcds.ports[1]
        try waitUntil("its streams") {
            ["msgapp", "message"].allSatisfy { etcds.hasStream($0, of: leader) }
        }
        let captured = try etcds.captured("msgapp-after-snapshot.bin")
        #expect(etcds.write(captured, to: "msgapp", of: leader))
        try waitUntil("all that was captured") {
            _ = try etcds.post(heartbeat(commit: Self.lastCaptured))
            return last(.appendResponse, etcds) { $0.index == Self.lastCaptured } != nil
        }
    }

    @Test func joinsAndFollowsAsCaptured() throws {
        let etcds = try ReplayedMembers()
        defer { etcds.stop() }
        let folder = try TemporaryDirectory()
        let kvd = try start(etcds, folder)
        try follow(etcds)
        // kvd proposes its own name and URLs to the leader.
        try waitUntil("its publication") {
            _ = try etcds.post(heartbeat(commit: Self.lastCaptured))
            return last(.propose, etcds) != nil
        }
        let client = try HTTPConnection(port: etcds.clientPort)
        let get = try client.request("GET", "/v2/keys/bulk/19")
        #expect(get.node["value"] as? String == "b1-1399", "\(get.text)")
        let versions = try HTTPConnection(port: etcds.peerPort).request("GET", "/version")
        #expect(versions.text == #"{"etcdserver":"2.3.8","etcdcluster":"2.3.0"}"#)
        let members = try HTTPConnection(port: etcds.peerPort).request("GET", "/members")
        #expect(members["x-etcd-cluster-id"] == ReplayedMembers.cluster)
        #expect(members.text.hasPrefix(#"[{"id":3324899703916657104,"peerURLs":["http://"#))
        #expect(kvd.log.components(separatedBy: "received a snapshot at index 5564").count == 2)
        try checkWords(etcds)
    }

    @Test func joinsAlthoughTheMembersAreSlowToTellTheirVersion() throws {
        let etcds = try ReplayedMembers()
        defer { etcds.stop() }
        etcds.ignoreVersionRequests(2)
        let folder = try TemporaryDirectory()
        #expect(try start(etcds, folder).log.contains("asking again"))
    }

    /// While kvd installs a large snapshot, it must answer its leader's heartbeats, or it would
    /// start an election. It must not reject them either, or the leader would send the snapshot
    /// again.
    @Test func followsWhileItTakesInASnapshot() throws {
        let etcds = try ReplayedMembers()
        defer { etcds.stop() }
        let folder = try TemporaryDirectory()
        let kvd = try start(etcds, folder)
        let request = try etcds.captured("post-msgsnap.req.http")
        let end = try #require(request.firstRange(of: Array("\r\n\r\n".utf8))?.upperBound)
        var message = try Message.decode(Array(request[end...]))
        var state = try #require(message.snapshot?.data)
        let value = try #require(state.firstRange(of: Array(#""Value":"b0-"#.utf8))?.upperBound)
        state.insert(contentsOf: repeatElement(UInt8(ascii: "x"), count: 24 << 20), at: value)
        message.snapshot?.data = state
        #expect(try etcds.post(message) == 204)
        etcds.forget()
        try waitUntil("its answer to a heartbeat") {
            _ = try etcds.post(heartbeat())
            return last(.heartbeatResponse, etcds) != nil
        }
        _ = try etcds.post(
            Message(
                .append, to: ReplayedMembers.m2, from: ReplayedMembers.m3, term: 2, logTerm: 2,
                index: 5643, commit: 5643))
        #expect(!kvd.log.contains("received a snapshot"), "the test came too late")
        try waitUntil("its acknowledgement", within: .seconds(60)) {
            _ = try etcds.post(heartbeat())
            return last(.appendResponse, etcds) { !$0.reject && $0.index == 5564 } != nil
        }
        #expect(!etcds.posted.contains { $0.reject })
        #expect(!kvd.log.contains("candidate"), "\(kvd.log)")
    }

    /// m3 stays silent. m1 votes for kvd, and follows it as a 2.3 member does.
    @Test func leadsWhenTheLeaderFallsSilent() throws {
        let etcds = try ReplayedMembers()
        defer { etcds.stop() }
        let folder = try TemporaryDirectory()
        let kvd = try start(etcds, folder)
        try follow(etcds)
        etcds.forget()
        let m1 = ReplayedMembers.m1
        var granted: UInt64 = 0
        var acknowledged: UInt64 = 0
        /// The answers of m1 to all messages since the last call.
        func answer() throws {
            if let vote = last(.vote, etcds, where: { $0.to == m1 }), vote.term > granted {
                #expect(vote.logTerm == 2 && vote.index == Self.lastCaptured && vote.term > 2)
                granted = vote.term
                _ = try etcds.post(
                    Message(.voteResponse, to: ReplayedMembers.m2, from: m1, term: vote.term))
            }
            for append in etcds.posted where append.kind == .append && append.to == m1 {
                let index = append.index + UInt64(append.entries.count)
                guard append.term == granted, index > acknowledged else { continue }
                #expect(append.index >= Self.lastCaptured)
                acknowledged = index
                _ = try etcds.post(
                    Message(
                        .appendResponse, to: ReplayedMembers.m2, from: m1, term: granted,
                        index: index))
            }
        }
        try waitUntil("kvd leads; its log:\n\(kvd.log)") {
            try answer()
            return kvd.log.contains("became leader at term")
        }
        let clientPort = etcds.clientPort
        let put = Thread.runs { () -> Int? in
            let client = try? HTTPConnection(port: clientPort)
            return try? client?.request("PUT", "/v2/keys/led", form: "value=1").status
        }
        try waitUntil("a write; its log:\n\(kvd.log)") {
            try answer()
            return put.isDone
        }
        #expect(put.result == 201)
        try kvd.waitForLog("became leader at term \(granted)")
        // Heartbeats go to both, with a commit index that each has.
        try waitUntil("heartbeats") {
            try answer()
            return [m1, ReplayedMembers.m3].allSatisfy { id in
                last(.heartbeat, etcds) { $0.to == id } != nil
            }
        }
        for beat in etcds.posted where beat.kind == .heartbeat && beat.to == ReplayedMembers.m3 {
            #expect(beat.commit == 0 && beat.term == granted)
        }
        try checkStreams(etcds, granted, answer)
        try checkWords(etcds)
    }

    /// The others were kvds before this one was stopped. Since then etcds have been started on
    /// their data.
    @Test func takesNobodyForAKvdThatHasNotSaidSo() throws {
        let etcds = try ReplayedMembers()
        defer { etcds.stop() }
        let folder = try TemporaryDirectory()
        let others: Set<MemberID> = [ReplayedMembers.m1, ReplayedMembers.m3]
        do {
            let first = try start(etcds, folder)
            try follow(etcds)
            first.stop(SIGKILL)
        }
        let cluster = try #require(UInt64(ReplayedMembers.cluster, radix: 16))
        let owner = WALMetadata(memberID: ReplayedMembers.m2, clusterID: ClusterID(cluster))
        let path = try leave(
            KnownKvdPeers(owner: owner, members: others), in: folder.path("m2.etcd"))
        etcds.areDown(true)
        let kvd = try start(etcds, folder)
        // No pre-vote is sent, as no peer has identified itself as a kvd.
        try waitUntil("pre-votes; its log:\n\(kvd.log)") {
            kvd.log.components(separatedBy: "became pre-candidate").count > 2
        }
        try kvd.waitForLog("members last known to run kvd")
        etcds.areDown(false)
        try waitUntil("a vote as etcd's; its log:\n\(kvd.log)") { last(.vote, etcds) != nil }
        try kvd.waitForLog("no longer runs kvd")
        try waitUntil("a note that names nobody") {
            let bytes = try Data(contentsOf: URL(fileURLWithPath: path))
            return KnownKvdPeers([UInt8](bytes))?.members == []
        }
        try checkWords(etcds)
    }

    private func leave(_ note: KnownKvdPeers, in path: String) throws -> String {
        let directory = try DataDirectory.open(path, storage: PosixStorage())
        try directory.save(note)
        return directory.knownKvdPeersPath
    }

    /// The captured member dials its streams, and decodes them as etcd 2.3 does.
    private func checkStreams(
        _ etcds: ReplayedMembers, _ term: UInt64, _ answer: () throws -> Void
    ) throws {
        let stream = try HTTPConnection(port: etcds.peerPort)
        try stream.send(etcds.captured("msgapp-follower-to-leader.req.http"))
        let head = try stream.head()
        #expect(head.status == 200 && head["transfer-encoding"] == "chunked")
        #expect(head["x-server-version"] == "2.3.8")
        #expect(head["x-etcd-cluster-id"] == ReplayedMembers.cluster)
        // It answers one heartbeat by POST, and receives the missing entries.
        _ = try etcds.post(
            Message(
                .heartbeatResponse, to: ReplayedMembers.m2, from: ReplayedMembers.m3, term: term))
        var bytes: [UInt8] = []
        stream.timeout = .milliseconds(20_000)
        while bytes.first == 0 || bytes.count < 9 {
            if bytes.first == 0 { bytes.removeFirst() }
            guard bytes.count < 9 else { continue }
            bytes += try #require(try stream.chunk())
            try answer()
        }
        // The first frame after link heartbeats is a whole message, as both ends start without a
        // position.
        #expect(bytes[0] == 2)
        let size = bytes[1..<9].reduce(0) { $0 << 8 | Int($1) }
        while bytes.count < 9 + size { bytes += try #require(try stream.chunk()) }
        let message = try Message.decode(Array(bytes[9..<(9 + size)]))
        #expect(message.kind == .append && message.to == ReplayedMembers.m3)
        #expect(message.term == term && message.context.isEmpty)
    }
}

/// A task on a thread of its own.
final class ThreadResult<Value: Sendable>: @unchecked Sendable {
    private let lock = NSLock()
    private var value: Value?

    var isDone: Bool { result != nil }
    var result: Value? { lock.withLock { value } }
    func set(_ new: Value) { lock.withLock { value = new } }
}

extension Thread {
    static func runs<Value: Sendable>(
        _ body: @escaping @Sendable () -> Value
    ) -> ThreadResult<Value> {
        let result = ThreadResult<Value>()
        detachNewThread { result.set(body()) }
        return result
    }
}

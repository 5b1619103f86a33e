import Foundation
import ProcessSupport
import Testing

/// Bitnami's start script reads a member's log, without a time limit, until one of etcd's lines
/// tells whether the member still belongs to its cluster.
@Suite struct StartScriptTests {
    private func wait(for words: String, from member: KvdProcess?) throws {
        try waitUntil("\(words) in:\n\(member?.log ?? "")") { member?.log.contains(words) == true }
    }

    @Test func aMemberLogsItsStreams() throws {
        let cluster = try KvdCluster(size: 2)
        try cluster.startAll()
        try wait(
            for: "established TCP streaming connection with remote peer", from: cluster.members[0])
    }

    @Test(arguments: [[], ["--logger", "zap"]])
    func aMemberOfAnotherClusterLogsTheMismatch(_ flags: [String]) throws {
        let cluster = try KvdCluster(size: 2)
        try cluster.start(0, adding: flags)
        try cluster.start(1, adding: ["--initial-cluster-token", "other"])
        try wait(for: #""error":"cluster ID mismatch""#, from: cluster.members[0])
        #expect(cluster.members[0]?.log.contains("established TCP") == false)
    }

    @Test func aMemberAtTheURLOfAnotherLogsTheMismatch() throws {
        let cluster = try KvdCluster(size: 3)
        try cluster.startAll()
        try cluster.waitReady()
        for member in [1, 2] { cluster.killNine(member) }
        try cluster.start(1, peerPort: cluster.peerPorts[2])
        try wait(for: "ignored streaming request; ID mismatch", from: cluster.members[1])
    }
}

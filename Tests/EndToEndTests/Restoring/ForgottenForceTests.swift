import Foundation
import ProcessSupport
import TestSupport
import Testing

/// `--force-new-cluster` drops lost members, and no others.
@Suite struct ForgottenForceTests {
    private let cluster: KvdCluster

    init() throws {
        cluster = try KvdCluster(size: 2).started()
    }

    /// Restarts the first member, and returns the number of members that it lists.
    private func restart(isForced: Bool) throws -> Int? {
        cluster.members[0]?.stop(SIGTERM)
        try cluster.start(0, adding: isForced ? ["--force-new-cluster"] : [])
        try waitUntil("a read") {
            (try? cluster.client(0).request("GET", "/v2/keys/"))?.status == 200
        }
        return (try cluster.client(0).request("GET", "/v2/members").json["members"] as? [Any])?
            .count
    }

    @Test func membersThatMakeAQuorumStay() throws {
        #expect(try restart(isForced: true) == 2)
        try cluster.waitReady()
        try waitUntil("the status names the flag") {
            try cluster.client(0).request("GET", "/v2/status").text.contains("--force-new-cluster")
        }
    }

    @Test func membersThatWereAddedSinceStayAlsoWhileTheyAreDown() throws {
        cluster.killNine(1)
        #expect(try restart(isForced: true) == 1)
        try cluster.waitReady()
        let urls = #"{"peerURLs":["http://127.0.0.1:\#(cluster.peerPorts[1])"]}"#
        try #require(try cluster.client(0).json("POST", "/v2/members", urls).status == 201)
        #expect(try restart(isForced: true) == 2)
        #expect(try restart(isForced: false) == 2)
        #expect(try restart(isForced: true) == 1)
    }

    @Test func aMemberThatAcceptsConnectionsAndDoesNotAnswerStays() throws {
        cluster.members[1]?.kill(SIGSTOP)
        defer { cluster.killNine(1) }
        #expect(try restart(isForced: true) == 2)
    }
}

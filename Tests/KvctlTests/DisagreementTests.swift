import Foundation
import KVClient
import ProcessSupport
import TestSupport
import Testing

@testable import KvctlCommands

/// `kvctl status` on members that are not one cluster with one state.
@Suite struct DisagreementTests {
    /// With the same peer URL, both clusters have the same ids.
    @Test(arguments: ["cluster", "history"]) func twoClustersAreNoticedInAnyOrder(_ word: String)
        throws
    {
        let cluster = try KvdCluster(size: 2, extra: KvctlSession.calm)
        if word == "history" { cluster.setups[1].peerURL = cluster.setups[0].peerURL }
        for member in 0..<2 { try cluster.start(member, .alone) }
        try cluster.waitReady()
        let kvctl = try KvctlSession(cluster)
        let urls = kvctl.endpoints.split(separator: ",")
        for list in [urls, urls.reversed()] {
            try waitUntil("the verdict") {
                let result = try kvctl.run("kvctl status -e \(list.joined(separator: ","))")
                return result.status == 1 && result.output.hasPrefix("These are not one cluster")
                    && result.output.contains("- There is \(word) ")
            }
        }
    }

    @Test(arguments: [2, 3]) func aCopyThatRunsBesideItsOriginalIsNoticed(_ api: Int) throws {
        let (cluster, kvctl) = try KvctlSession.started()
        try kvctl.expect("kvctl set --api \(api) /a 0", "")
        cluster.members[0]?.stop(SIGTERM)
        try kvctl.expect("cd \(cluster.folder.path); cp -a m1.etcd m2.etcd", "")
        try cluster.prepareMember()
        cluster.setups[1].peerURL = cluster.setups[0].peerURL
        for member in 0..<2 { try cluster.start(member, .alone) }
        try cluster.waitReady()
        try kvctl.expect("for n in 1 2 3 4; do kvctl set --api \(api) /a $n; done", "")
        let result = try KvctlSession(cluster).run("kvctl status")
        #expect(
            result.status == 1 && result.output.hasPrefix("The members have different data"),
            "\(result)")
    }

    private func witness(
        at index: Int = 10, logEnd: Int = 10, revision: Int = 5, storeIndex: Int = 7,
        problem: String = "lag"
    ) throws -> Witness {
        let json = """
            {"member":"1","name":"m","leader":"1","term":2,"raftIndex":\(index),
             "logIndex":\(logEnd),"storeIndex":\(storeIndex),
             "v3":{"revision":\(revision),"keys":0,"sizeBytes":0,"auth":false},
             "problems":[{"name":"\(problem)","since":"","problem":"","help":""}]}
            """
        return Witness("url", try JSONDecoder().decode(KVClient.Status.self, from: Data(json.utf8)))
    }

    @Test func onlyFiguresThatOneLogCannotGiveAreADivergence() throws {
        func diverges(_ other: Witness) throws -> Bool {
            Disagreement.divergence([try witness(), other]) != nil
        }
        #expect(try diverges(witness(revision: 6)))
        #expect(try diverges(witness(storeIndex: 6)))
        #expect(try diverges(witness(at: 12, logEnd: 13, revision: 4)))
        #expect(try !diverges(witness(at: 12, logEnd: 13, revision: 6, storeIndex: 8)))
        #expect(try !diverges(witness(logEnd: 11, storeIndex: 2007)))
        #expect(try !diverges(witness(revision: 1, problem: "state-void")))
    }

    @Test func aHistoryWithoutItsNameYetIsNoOther() {
        func history(_ name: String?, _ origin: String) -> KVClient.Status.History {
            .init(name: name, origin: origin, forkIndex: 0)
        }
        #expect(!history("a", "new").differs(from: history(nil, "inherited")))
        #expect(!history("a", "new").differs(from: history(nil, "new")))
        #expect(history("a", "inherited").differs(from: history(nil, "restored")))
    }
}

import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Pods of the Kubernetes manifest come back at any address, replace lost volumes, and join.
@Suite struct PodTests {
    @Test func deletedPodsComeBack() throws {
        let script = ProcessSupport.packageFolder.appending(path: "Packaging/try-pods")
        let programs = ProcessSupport.executable("kvd").deletingLastPathComponent()
        let outcome = try Invocation([script.path, programs.path]).run()
        #expect(outcome.status == 0, "\(outcome.output)")
    }

    /// Both programs only print their names here.
    @Test(arguments: ["log/0.wal", "data/member/wal/0.wal", "log/REPLACE.damaged-1"])
    func aPodWithAWALDirFindsItsLog(in log: String)
        throws
    {
        let folder = try TemporaryDirectory()
        let file = ProcessSupport.packageFolder.appending(path: "Packaging/kubernetes.yml")
        let script = """
            sed -n '/^  start: |/,/^---/ s/^    //p' \(file.path) >start
            mkdir -p bin log data/member/wal; touch \(log)
            for name in kvd kvctl; do echo "echo $name" >bin/$name; chmod +x bin/$name; done
            PATH=$PWD/bin:$PATH ETCD_DATA_DIR=data ETCD_WAL_DIR=log sh start
            """
        let outcome = try Invocation(["sh", "-ec", script], in: folder.path).run()
        #expect(outcome.output == "kvd\n")
    }

    @Test func aPodHasAMemoryLimitAndTimeToStart() throws {
        let file = ProcessSupport.packageFolder.appending(path: "Packaging/kubernetes.yml")
        let text = try String(contentsOf: file, encoding: .utf8)
        let probe = /(?s)startupProbe:.*?periodSeconds: (\d+).*?failureThreshold: (\d+)/
        let (_, period, count) = try #require(text.firstMatch(of: probe)).output
        #expect(try #require(Int(period)) * #require(Int(count)) >= 1800)
        #expect(text.contains("limits: {memory:"))
    }

    @Test func theAlertsSelectTheJobOfThePods() throws {
        let texts = try ["kubernetes.yml", "monitoring/kvd.rules.yml"].map {
            let file = ProcessSupport.packageFolder.appending(path: "Packaging/\($0)")
            return try String(contentsOf: file, encoding: .utf8)
        }
        let job = try #require(texts[0].firstMatch(of: /labels: \{.*job: ([\w-]+)/)).1
        let selectors = texts[1].matches(of: /job=~"(.*?)"/).map { String($0.1) }
        try #require(!selectors.isEmpty)
        #expect(try selectors.allSatisfy { try job.wholeMatch(of: Regex($0)) != nil })
    }
}

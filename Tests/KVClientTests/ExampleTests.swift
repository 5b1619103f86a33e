import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import Testing

/// Checks that each example in the documentation is also in `Examples.swift`, so that it compiles.
@Suite(.ownThreads) struct ExampleTests {
    @Test func documentedExamplesCompile() throws {
        let root = ProcessSupport.packageFolder
        let compiled = try String(
            contentsOf: root.appendingPathComponent("Tests/KVClientTests/Examples.swift"),
            encoding: .utf8
        ).split(separator: "\n").map { $0.drop { $0 == " " } }.joined(separator: "\n")
        var count = 0
        for path in ["Sources/Client/KVClient/KVClient.docc/KVClient.md", "docs/client.md"] {
            let page = try String(contentsOf: root.appendingPathComponent(path), encoding: .utf8)
            for block in page.split(separator: "```swift\n").dropFirst() {
                let code = (block.split(separator: "```").first ?? "").split(separator: "\n")
                    .map { $0.drop { $0 == " " } }.joined(separator: "\n")
                #expect(compiled.contains(code), "\(path):\n\(code)")
                count += 1
            }
        }
        #expect(count > 4)
    }

    @Test func theFirstExampleRuns() async throws {
        let cluster = try KvdCluster(size: 1).started()
        let client = try KVClient.patient(endpoints: ["http://127.0.0.1:\(cluster.clientPorts[0])"])
        try await client.set("/app/count", to: "41")
        try await Examples.compare(client)
        #expect(try await client.value(of: "/app/count") == "42")
    }
}

import Cluster
import MemberEngine
import Platform
import Testing

@testable import Monitoring

@Suite struct ProbeResponderTests {
    private func respond(
        _ target: String, _ condition: MemberCondition, as compatibility: Compatibility = .etcd3
    ) throws -> String {
        let parts = target.split(separator: "?").map(String.init) + [""]
        var responder = ProbeResponder(compatibility)
        let document = responder.respond(
            to: try #require(Probe(path: parts[0], query: parts[1])), condition)
        return (document.status == .ok ? "200 " : "503 ")
            + String(decoding: document.body, as: UTF8.self)
    }

    @Test func alarmsFailHealthUnlessExcluded() throws {
        let full = MemberCondition(isDiskFull: true)
        #expect(
            try respond("/health", full) == #"503 {"health":"false","reason":"ALARM NOSPACE"}"#
                + "\n")
        #expect(try respond("/health", full, as: .etcd2) == #"503 {"health": "false"}"# + "\n")
        #expect(try respond("/health?exclude=NOSPACE", full).hasPrefix("200"))
        #expect(try respond("/readyz", full) == "200 ok\n")
        let damaged = MemberCondition(isReadable: false, isDamaged: true)
        #expect(try respond("/health?serializable=true", damaged).contains("ALARM CORRUPT"))
        #expect(try respond("/health?serializable=true&exclude=CORRUPT", damaged).hasPrefix("200"))
        #expect(try respond("/readyz/data_corruption", damaged).hasPrefix("503 [-]data_corruption"))
    }

    @Test(arguments: [
        MemberCondition(isReadable: false), MemberCondition(hasLeader: false),
        MemberCondition(isReadable: false, isDiskStalled: true), MemberCondition(isLearner: true),
        MemberCondition(readRefusal: .timedOut),
    ])
    func aMemberThatARestartDoesNotHelpIsAliveAndNotReady(_ condition: MemberCondition) throws {
        #expect(try respond("/livez", condition) == "200 ok\n")
        #expect(try respond("/health?serializable=true", condition).hasPrefix("200"))
        #expect(try respond("/readyz", condition).split(separator: "[-]").count == 2)
        #expect(try respond("/health", condition).hasPrefix(condition.isLearner ? "200" : "503"))
    }

    @Test func healthOfEtcd2NeedsNoReadUnlessAsked() throws {
        for (compatibility, query, isNeeded) in [
            (Compatibility.etcd2, "", false), (.etcd2, "serializable=false", true),
            (.etcd3, "", true), (.etcd3, "serializable=true", false),
        ] {
            let probe = try #require(Probe(path: "/health", query: query))
            #expect(
                ProbeResponder(compatibility).needsRead(for: probe, MemberCondition()) == isNeeded)
        }
    }

    @Test(arguments: UInt64(0)..<4) func onlyTheEightPathsAreProbesWhateverTheQuery(seed: UInt64) {
        let checks = Probe.Check.allCases.map(\.name)
        let paths =
            ["/health", "/livez", "/readyz", "/livez/serializable_read"]
            + checks.map { "/readyz/\($0)" }
        let words =
            paths + checks + ["/", "&", "=", "exclude=", "verbose", "serializable", "é", ""]
        var random = SplitMix64(seed: seed)
        func text(_ count: Int) -> String {
            (0..<count).map { _ in words.randomElement(using: &random) ?? "" }.joined()
        }
        for round in 0..<500 {
            let path = text(1 + round % 3)
            #expect((Probe(path: path, query: text(6)) != nil) == paths.contains(path), "\(path)")
        }
    }
}

/// Compares kvd with a real etcd 3.4 and its v2 API (`--enable-v2`): the same random requests over
/// raw sockets, and every answer.
///
///     RequestGenerator ─▶ DifferentialRun ─▶ ServerUnderTest ×2
///                               │
///                               ▼
///                        AnswerComparison ─▶ KnownDifference     else: SequenceShrinker
///
/// The reference for kvd is etcd 2.3.8. `KnownDifference.all` lists the changes of 3.4.
///
/// `KVD_SEED` and `KVD_REQUESTS` set another seed and length than CI's. `ETCD_BIN` names another
/// etcd than PATH's. Without an etcd, the test is skipped.
import Foundation
import ProcessSupport
import TestSupport
import Testing

@Suite(.serialized, .enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"))
struct DifferentialTests {
    private static let environment = ProcessInfo.processInfo.environment
    private static let firstSeed = environment["KVD_SEED"].flatMap { UInt64($0) } ?? 1
    private static let requestsMin = environment["KVD_REQUESTS"].flatMap { Int($0) } ?? 100_000
    /// The test stops after so many reported differences.
    private static let findingsMax = environment["KVD_FINDINGS"].flatMap { Int($0) } ?? 3

    /// Few, as etcd takes long for a request with a password.
    private static let authRequestsMin = environment["KVD_AUTH_REQUESTS"].flatMap { Int($0) } ?? 800

    @Test func theSameRequestsHaveTheSameAnswers() throws {
        let run = try Self.compare(
            requestsMin: Self.requestsMin, statuses: [200, 201, 400, 403, 404, 405, 412]
        ) { $0.sequence() }
        // `compare` has judged the responses. Only a full run meets every known difference.
        guard run.findings == 0, run.requestCount >= 100_000 else { return }
        for known in KnownDifference.all {
            #expect(run.met[known.name] != nil, "never met: \(known.name) (\(known.why))")
        }
    }

    @Test func usersAndRolesMayDoTheSame() throws {
        _ = try Self.compare(
            requestsMin: Self.authRequestsMin, statuses: [200, 201, 400, 401, 403, 404, 409],
            ending: RequestGenerator.clearingAuth
        ) { $0.authSequence() }
    }

    private struct Comparison {
        var findings = 0
        var requestCount = 0
        var met: [String: Int] = [:]
    }

    /// - Parameters:
    ///   - statuses: each must be among the answers.
    ///   - ending: the requests after each sequence.
    private static func compare(
        requestsMin: Int, statuses: [Int], ending: [TestRequest] = [],
        _ draw: (inout RequestGenerator) -> [TestRequest]
    ) throws -> Comparison {
        let program = try #require(ExternalPrograms.etcd)
        // Short timeouts, for a faster start. Ids and TTLs do not depend on them.
        let timing = MemberSetup.slowTiming
        let etcd = try ServerUnderTest(
            KvdCluster(size: 1, extra: timing + ["--enable-v2"], executable: program))
        // 3.4 allows all origins and keeps 1000 events by default.
        let kvd = try ServerUnderTest(
            KvdCluster(size: 1, extra: timing + ["--cors", "*", "--history-events", "1000"]))
        var run = try DifferentialRun(etcd: etcd, kvd: kvd, ending: ending)
        var (seed, findings) = (firstSeed, 0)
        while run.requestCount < requestsMin, findings < findingsMax {
            var generator = RequestGenerator(seed: seed)
            let sequence = draw(&generator)
            if let finding = try run.play(sequence) {
                findings += 1
                Issue.record("\(try report(finding, seed, sequence, &run))")
            }
            seed += 1
        }
        print(
            """
            differential: \(run.requestCount) requests, seeds \(firstSeed)..<\(seed), known \
            differences:
            """,
            run.met.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }.joined(
                separator: ", "))
        print(
            "  answers:",
            run.statuses.sorted { $0.key < $1.key }.map { "\($0.value) of \($0.key)" }.joined(
                separator: ", "))
        for status in statuses {
            #expect(findings > 0 || run.statuses[status] != nil, "no answer was \(status)")
        }
        return Comparison(findings: findings, requestCount: run.requestCount, met: run.met)
    }

    /// Reports the difference with as few requests as possible.
    private static func report(
        _ finding: DifferentialRun.Finding, _ seed: UInt64, _ sequence: [TestRequest],
        _ run: inout DifferentialRun
    ) throws -> String {
        var smallest = finding
        var current = run
        var shrinker = SequenceShrinker { candidate in
            guard let found = try current.play(candidate) else { return false }
            smallest = found
            return true
        }
        _ = try shrinker.shrink(sequence)
        run = current
        return """
            \(smallest.request): \(smallest.problems.joined(separator: ", ")); again with \
            KVD_SEED=\(seed)
            I=$(curl -si "$URL/v2/keys/_pad" -XPUT | sed -n 's/^X-Etcd-Index: \\([0-9]*\\).*/\\1/p')
            \(smallest.curls.joined(separator: "\n"))
            etcd: \(smallest.etcd)
            kvd:  \(smallest.kvd)

            """
    }
}

import Foundation
import Histogram
import ProcessSupport
import TestSupport
import Testing

@testable import LoadGenerator

/// Loads against a real etcd.
@Suite(.enabled(if: ExternalPrograms.etcd != nil)) struct EtcdTests {
    @Test func allLoads() throws {
        let etcd = try KvdCluster(
            size: 1, extra: ["--enable-v2"], executable: #require(ExternalPrograms.etcd))
        defer { withExtendedLifetime(etcd) {} }
        try etcd.startAll()
        let endpoint = try Endpoint(url: etcd.setups[0].clientURL)
        // Waits until a leader is elected.
        let leader = try LeaderLookup.leader(of: [endpoint], patience: .seconds(30))
        #expect(leader == endpoint)
        for kind in [BenchPlan.Kind.put, .get, .qget, .mixed] {
            var plan = BenchPlan(kind, [leader])
            plan.connectionCount = 4
            plan.pipelineDepth = 2
            plan.keyCount = 50
            plan.limit = .requests(200)
            let run = try BenchRun(takesSignals: false)
            if kind != .put { _ = try run.preload(plan) }
            let recorder = try run(plan).recorder
            #expect(recorder.successCount == 200)
            #expect(recorder.failures.isEmpty)
        }
        try missingKeysAreErrors(leader)
        for mode in BenchPlan.WatchMode.allCases { try everyWatcherSeesEveryWrite(leader, mode) }
    }

    private func missingKeysAreErrors(_ leader: Endpoint) throws {
        var plan = BenchPlan(.get, [leader])
        plan.prefix = "none"
        plan.limit = .requests(20)
        let run = try BenchRun(takesSignals: false)
        let recorder = try run(plan).recorder
        #expect(recorder.failures == [.status(404): 20])
        #expect(recorder.successCount == 0)
    }

    private func everyWatcherSeesEveryWrite(
        _ leader: Endpoint, _ mode: BenchPlan.WatchMode
    ) throws {
        var plan = BenchPlan(.watch, [leader])
        plan.prefix = "watched-\(mode.rawValue)"
        plan.watcherCount = 7
        plan.watchMode = mode
        plan.connectionCount = 2
        plan.threadCount = 2
        plan.limit = .requests(100)
        plan.ratePerSecond = 400
        let run = try BenchRun(takesSignals: false)
        let result = try run(plan)
        #expect(result.recorder.successCount == 100)
        #expect(result.recorder.failures.isEmpty)
        let watch = try #require(BenchReport(result).watch)
        #expect(watch.events == 700 && watch.missed == 0)
        let latency = try #require(watch.latencyMicroseconds)
        #expect(latency.min > 0)
    }
}

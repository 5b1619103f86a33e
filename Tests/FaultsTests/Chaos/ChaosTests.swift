import Faults
import Models
import Testing
import V3Model

/// Runs each mode for a short time. `Scripts/chaos` has the long runs.
@Suite(.serialized) struct ChaosTests {
    @Test(arguments: [(3, KeyAPI.v2), (5, .v2), (3, .v3)])
    func nothingBreaks(size: Int, api: KeyAPI) throws {
        var options = ChaosRun.Options(seed: 20_261_128)
        (options.sizes, options.apis, options.rounds) = ([size], [api], 1)
        let run = ChaosRun(options) { print($0) }
        try run.run()
        #expect(run.report.rounds == 1 && run.report.operations > 100, "the load was real")
    }

    @Test func membersFollowNewAddressesAndOutlastTheirNameServer() throws {
        var options = ChaosRun.Options(seed: 1)
        (options.firstFaults, options.rounds) = ([.newAddresses, .silentNames], 2)
        let run = ChaosRun(options) { print($0) }
        try run.run()
        #expect(Set(run.report.gaps.keys) == Set(options.firstFaults.map(\.kind)))
    }

    @Test func aRoundEndsWhenTheSmallDiskHasNoMember() throws {
        var options = ChaosRun.Options(seed: 1)
        (options.firstFaults, options.rounds) = ([.replace(.any(0)), .fullDisk], 2)
        let run = ChaosRun(options) { print($0) }
        try run.run()
        #expect(run.report.rounds == 2)
    }

    @Test func damagesAreRecoveredOrRefused() throws {
        let report = try DamageTrials.run(count: 24, seed: 20_261_128) { print($0) }
        #expect(report.recovered > 0 && report.refused > 0)
    }

    @Test func aLeaderIsFollowedByAnother() throws {
        print(try LeaderKills.run(count: 2, seed: 1) { print($0) })
    }

    /// A history with a lost write must be found invalid.
    @Test func whatIsLostIsFound() throws {
        var kept = HistoryBook.Kept(path: "/a")
        for value in 1...2 as ClosedRange<UInt32> {
            let call = kept.history.call(.set(value), client: 0, at: UInt64(value) * 10)
            kept.history.answer(
                call, .done(previous: value - 1), at: UInt64(value) * 10 + 5)
        }
        let last = kept.history.call(.read, client: -1, at: 100)
        var good = kept
        good.history.answer(last, .value(2), at: 101)
        try ClusterCheck.check(good)
        for value in 0...1 as ClosedRange<UInt32> {
            var bad = kept
            bad.history.answer(last, .value(value), at: 101)
            #expect(throws: ChaosError.self) { try ClusterCheck.check(bad) }
        }
    }

    @Test func aMissedEventAndAnEarlyEndOfALeaseAreFound() throws {
        let versions = (Int64(2)...3).map {
            KeyValue(
                key: [1], createRevision: 2, modRevision: $0, version: $0 - 1, value: [], lease: 0)
        }
        var good = V3Record(watchers: 1)
        good.events[0] = [
            WatchEvent(kv: versions[0]), WatchEvent(kv: versions[1], prevKv: versions[0]),
        ]
        good.promisedUntil[7] = 100
        good.sawEnd(of: 7, at: 100)
        try good.check(revisions: 2..<4, keys: [versions[1]])
        #expect(throws: ChaosError.self) { try good.check(revisions: 2..<5, keys: [versions[1]]) }
        #expect(throws: ChaosError.self) { try good.check(revisions: 2..<4, keys: [versions[0]]) }
        good.sawEnd(of: 7, at: 99)
        #expect(throws: ChaosError.self) { try good.check(revisions: 2..<4, keys: [versions[1]]) }
    }

    @Test func quantilesAreOfThoseThatWereSeen() {
        var gaps = Distribution()
        for milliseconds in 1...100 { gaps.add(.milliseconds(milliseconds)) }
        #expect(gaps.quantile(0.5) == .milliseconds(50))
        #expect(gaps.quantile(0.99) == .milliseconds(99))
        #expect(gaps.max == .milliseconds(100))
        #expect(gaps.share(within: .milliseconds(97)) == 0.97)
    }
}

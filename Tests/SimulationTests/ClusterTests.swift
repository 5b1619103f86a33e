import Models
import ProcessSupport
import Simulation
import Testing

/// Short runs of every profile. `Scripts/simulate` does the long ones.
@Suite struct ClusterTests {
    @Test(arguments: Profile.all.map(\.name)) func noRuleIsBroken(_ name: String) throws {
        let profile = try #require(Profile.named(name))
        // The profiles with features have no rare faults to wait for, and their events cost more.
        let (seeds, steps): (UInt64, Int) = profile.features.isEmpty ? (4, 15_000) : (2, 6000)
        var coverage = Coverage()
        for seed in 1...seeds {
            let run = Run(Scenario(seed: seed, profile: profile, steps: steps))
            coverage.add(run.coverage)
            #expect(
                run.violation == nil,
                """
                \(run.violation.map { "\($0)" } ?? "")
                again: kvd-sim --seed \(seed) --profile \(name) --steps \(steps)
                """)
            #expect(run.coverage[.endedInAgreement] == 1)
        }
        guard !profile.features.isEmpty else { return }
        #expect(coverage.missing(of: Array(profile.requiredEvents.prefix(1))) == [])
    }

    /// Runs fixed seeds until each step of the operator and each refusal has occurred.
    @Test func everyKindOfRestoreHappens() throws {
        let profile = try #require(Profile.named("restores"))
        var campaign = Campaign(profile, stepsPerRun: 6000)
        var missing: [Coverage.Counter] { campaign.coverage.missing(of: profile.requiredEvents) }
        for seed in 3...80 as ClosedRange<UInt64> where seed <= 12 || !missing.isEmpty {
            let violation = campaign.run(seed: seed)?.violation
            #expect(violation == nil, "kvd-sim --seed \(seed) --profile restores --steps 6000")
        }
        #expect(missing == [])
    }

    /// A kvd leader that differs while an etcd is being probed, a finding that a snapshot outdates,
    /// a vote that waits for a slow disk, a joiner that dials an empty member of its parent, a
    /// leader that applies a promotion late, one that needs a joiner for its publication, and a
    /// follower of imported data that applies the cluster's version after its last append.
    @Test(
        arguments: [
            ("mixed", 245), ("mixed", 70), ("repair", 5013),
            ("restores", 3_236_784_622_760_797_021), ("v3", 1_550_764_718_515_848_860),
            ("import", 428_051_140_228_689_947), ("import", 2224),
        ] as [(String, UInt64)])
    func rareInterleavingsBreakNoRule(_ name: String, seed: UInt64) throws {
        let profile = try #require(Profile.named(name))
        #expect(Run(Scenario(seed: seed, profile: profile, steps: 20_000)).violation == nil)
    }

    @Test func aSeedGivesTheSameRun() {
        for seed in [7, 8] as [UInt64] {
            let scenario = Scenario(seed: seed, profile: Profile.all[0], steps: 10_000)
            let runs = (Run(scenario), Run(scenario))
            #expect(runs.0.fingerprint == runs.1.fingerprint && runs.0.steps == runs.1.steps)
        }
        let other = Run(Scenario(seed: 9, profile: Profile.all[0], steps: 10_000))
        let one = Run(Scenario(seed: 7, profile: Profile.all[0], steps: 10_000))
        #expect(other.fingerprint != one.fingerprint)
    }

    /// Swift seeds its hashes anew in every process.
    @Test(arguments: [("everything", 10_000), ("watches", 4000), ("restores", 4000)])
    func aSeedGivesTheSameRunInAnotherProcess(_ profile: String, steps: Int) throws {
        let arguments = [
            "--seed", "7", "--profile", profile, "--steps", "\(steps)", "--trace", "--coverage",
        ]
        let first = try Program.run("kvd-sim", arguments)
        let second = try Program.run("kvd-sim", arguments)
        #expect(first.status == 0 && first.output == second.output)
        #expect(first.output.contains("fingerprint"))
    }

    @Test func wrongArgumentsAreRefused() throws {
        for arguments in [
            [], ["--seeds", "9..1"], ["--seed", "1", "--profile", "nope"],
        ] {
            #expect(try Program.run("kvd-sim", arguments).status == 64)
        }
    }

    /// A run in which little happened is not a success.
    @Test func missingEventsAreFound() {
        var coverage = Coverage()
        coverage.count(.leader)
        #expect(coverage.missing(of: [.leader, .candidate]) == [.candidate])
        #expect(Profile.all.allSatisfy { !$0.requiredEvents.isEmpty })
    }
}

import Models

/// Many runs of one profile.
package struct Campaign {
    package private(set) var coverage = Coverage()
    package private(set) var steps: UInt64 = 0
    package private(set) var runCount = 0
    package let profile: Profile
    package let stepsPerRun: Int

    package init(_ profile: Profile, stepsPerRun: Int) {
        (self.profile, self.stepsPerRun) = (profile, stepsPerRun)
    }

    /// Runs one seed. Returns the run if it failed.
    package mutating func run(seed: UInt64) -> Run? {
        let run = Run(Scenario(seed: seed, profile: profile, steps: stepsPerRun))
        coverage.add(run.coverage)
        steps += run.steps
        runCount += 1
        return run.violation == nil ? nil : run
    }

    /// Returns what should have happened and did not, once there were enough runs.
    ///
    /// - Parameter isFixed: the seeds are always the same. Fresh seeds may miss rare events, so
    ///   they need more runs.
    package func missing(isFixed: Bool) -> [Coverage.Counter] {
        let enough: UInt64 = isFixed ? 500_000 : 4_000_000
        return steps >= enough ? coverage.missing(of: profile.requiredEvents) : []
    }
}

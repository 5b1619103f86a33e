import Models
import Simulation
import TestSupport
import Testing

/// `Scripts/mutations` checks that the simulator finds planted bugs. Its list must fit the sources.
@Suite struct MutationTests {
    /// Each line that a mutation replaces is in its file exactly once.
    @Test func theListFitsTheSources() throws {
        let list = try Fixture.text("simulation/mutations.txt")
        var (file, lines): (String, [String]) = ("", [])
        var replacedCount = 0
        for line in list.split(separator: "\n") {
            if line.hasPrefix("file ") {
                file = String(line.dropFirst("file ".count))
                lines = try Fixture.text("../\(file)").split(separator: "\n").map(Self.bare)
            } else if line.hasPrefix("- ") {
                let replaced = Self.bare(line.dropFirst())
                #expect(lines.count { $0 == replaced } == 1, "\(file): \(replaced)")
                replacedCount += 1
            }
        }
        #expect(replacedCount >= 12)
    }

    private static func bare(_ line: Substring) -> String {
        String(line.trimmingPrefix { $0 == " " || $0 == "\t" })
    }

    /// The shortened run breaks the same rule with fewer faults.
    @Test func aDiskThatNeverSyncsIsFoundAndTheRunShortened() throws {
        let profile = try #require(Profile.named("crashes"))
        let failed = try #require(
            (1...20 as ClosedRange<UInt64>).lazy.map { seed -> Run in
                var scenario = Scenario(seed: seed, profile: profile, steps: 8000)
                scenario.conditions.ignoresSyncs = true
                return Run(scenario)
            }.first { $0.violation != nil })
        let rules = ["members start after a crash", "what was durable is remembered"]
        #expect(rules.contains(failed.violation?.rule ?? ""))
        let short = Shrinker.shrink(failed, runsMax: 40)
        #expect(short.violation?.rule == failed.violation?.rule)
        #expect(short.scenario.faults.count < failed.scenario.faults.count)
        #expect(!short.trace.isEmpty)
    }
}

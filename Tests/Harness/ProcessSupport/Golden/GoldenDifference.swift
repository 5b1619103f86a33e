package import Foundation

/// An intended difference from etcd 2.3.8: a line of `Fixtures/golden/differences.txt`.
///
///     stats-store 19   a comparison that does not hold is no success
package struct GoldenDifference: Equatable, Sendable {
    package let scenario: String
    package let step: Int
    package let reason: String

    package static func load(_ file: URL) throws -> [GoldenDifference] {
        let text = try String(contentsOf: file, encoding: .utf8)
        return try text.split(separator: "\n").filter { !$0.hasPrefix("#") }.map { line in
            let parts = line.split(separator: " ", maxSplits: 2, omittingEmptySubsequences: true)
            guard parts.count == 3, let step = Int(parts[1]) else {
                throw HarnessError("\(file.path): no scenario, step and reason: \(line)")
            }
            return GoldenDifference(
                scenario: String(parts[0]), step: step,
                reason: parts[2].trimmingCharacters(in: .whitespaces))
        }
    }

    /// Runs a scenario and returns the unexpected differences.
    package static func unexpected(
        in scenario: GoldenScenario, _ wanted: [GoldenDifference],
        start: ([String]) throws -> GoldenServer
    ) throws -> [String] {
        var tries = 0
        while true {
            let replay = try GoldenReplay(scenario, start: start)
            let found = unexpected(replay.differences, of: scenario, wanted)
            tries += 1
            if found.isEmpty || tries >= triesMax(scenario, after: replay) { return found }
        }
    }

    /// Recordings show keys with a TTL at a certain age, which a stalled machine can miss.
    private static func triesMax(_ scenario: GoldenScenario, after replay: GoldenReplay) -> Int {
        if scenario.hasKeyThatGoesAtOnce { return 40 }
        return scenario.hasExpiringKey && replay.time > .milliseconds(500) ? 5 : 1
    }

    /// Returns the differences that are not listed, and the listed ones that did not occur.
    private static func unexpected(
        _ found: [GoldenReplay.Difference], of scenario: GoldenScenario,
        _ wanted: [GoldenDifference]
    ) -> [String] {
        let wanted = wanted.filter { $0.scenario == scenario.name }
        let unwanted = found.filter { difference in
            !wanted.contains { $0.step == difference.step }
        }
        let missing = wanted.filter { wanted in !found.contains { $0.step == wanted.step } }
        return unwanted.map(\.description)
            + missing.map { "\($0.scenario) #\($0.step) is listed, but the answer equals etcd's" }
    }
}

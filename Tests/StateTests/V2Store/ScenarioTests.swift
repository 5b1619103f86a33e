import V2Store
import Testing

/// Compares the store with answers recorded from etcd 2.3.8, and with the reference where there is
/// no recording. Do not change the files to make a test pass.
@Suite struct ScenarioTests {
    @Test(arguments: Scenario.files())
    func answersAsRecorded(_ file: String) throws {
        let mismatches = try Scenario.run(file)
        #expect(mismatches.isEmpty, "\(mismatches.joined(separator: "\n"))")
    }

    @Test func scenarioFilesAreFound() {
        #expect(Scenario.files().count >= 50)
    }
}

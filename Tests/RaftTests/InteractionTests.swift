import TestSupport
import Testing

/// The scenarios of `Fixtures/raft`. Commands: `Interaction+Commands.swift`.
@Suite struct InteractionTests {
    @Test(arguments: try DataDriven.files(in: "raft"))
    func scenarioMatchesItsFile(_ file: String) throws {
        var interaction = Interaction()
        let difference = try DataDriven.run(file) { try interaction.handle($0) }
        #expect(difference == nil)
    }

    /// A long trace would be regenerated without a review.
    @Test func filesAreShort() throws {
        let files = try DataDriven.files(in: "raft")
        #expect(files.count >= 40)
        for file in files {
            let lines = try Fixture.text(file).count { $0 == "\n" }
            #expect(lines < 100, "\(file)")
        }
    }
}

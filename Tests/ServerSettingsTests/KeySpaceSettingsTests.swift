import Testing

@testable import ServerSettings

@Suite struct KeySpaceSettingsTests {
    private func read(_ flags: String) throws -> ServerConfiguration {
        let result = Configuration.read(
            arguments: flags.split(separator: " ").map(String.init), environment: [:],
            machine: HostEnvironment())
        var found: ServerConfiguration?
        if case .run(let configuration) = result { found = configuration }
        return try #require(found)
    }

    @Test(
        arguments: [("0", nil), ("2", 7200), ("90s", 90), ("1h30m", 5400), ("7d", 604_800)]
            as [(String, Int?)])
    func aPeriodicRetentionIsHoursOrADuration(_ text: String, _ seconds: Int?) throws {
        let settings = try read("--auto-compaction-retention=\(text)").keySpace
        #expect(settings.retainedTime == seconds.map { .seconds($0) })
        #expect(settings.retainedRevisions == nil)
    }

    @Test func theModeRevisionNeedsANumber() throws {
        let flags = "--auto-compaction-mode=revision --auto-compaction-retention="
        #expect(try read(flags + "1000").keySpace.retainedRevisions == 1000)
        let unused = try read(flags + "1h")
        #expect(unused.keySpace == KeySpaceSettings(.defaults))
        #expect(unused.notes.contains { $0.text.contains("needs a number of revisions") })
    }

    @Test func aQuotaOfZeroIsTheDefaultAndANegativeOneIsNone() throws {
        #expect(try read("--quota-backend-bytes=0").keySpace.quotaBytes == 2 << 30)
        #expect(try read("--quota-backend-bytes=-1").keySpace.quotaBytes == nil)
        #expect(try read("--quota-backend-bytes=8589934592").keySpace.quotaBytes == 8 << 30)
    }

    /// Released versions ignored these flags.
    @Test(arguments: [
        "--quota-backend-bytes=8GB", "--auto-compaction-retention=-1", "--max-learners=x",
    ])
    func aMalformedValueGetsAWarning(_ flag: String) throws {
        let configuration = try read(flag)
        #expect(configuration.keySpace == KeySpaceSettings(.defaults))
        #expect(configuration.notes.contains { $0.text.hasPrefix("invalid value") })
    }

    @Test func aGateSwitchesCheckpointsOn() throws {
        #expect(try read("--feature-gates=LeaseCheckpoint=true").keySpace.writesLeaseCheckpoints)
    }
}

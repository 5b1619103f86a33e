import Testing

@testable import ServerSettings

@Suite struct ClientThreadsTests {
    private static let machine = HostEnvironment()

    @Test(arguments: [
        ([], 1, 0), ([], 2, 0), ([], 3, 2), ([], 8, 7), ([], 128, 16),
        (["--client-threads", "1"], 8, 0), (["--client-threads", "2"], 2, 2),
        (["--client-threads", "64"], 8, 64), (["--client-threads", "0"], 4, 3),
    ])
    func threadCountFollowsFlagAndProcessors(
        arguments: [String], processorCount: Int, expected: Int
    ) throws {
        let result = Configuration.read(
            arguments: arguments, environment: [:], machine: Self.machine)
        guard case .run(let configuration) = result else {
            Issue.record("\(result)")
            return
        }
        #expect(configuration.clientThreadCount(processorCount: processorCount) == expected)
    }
}

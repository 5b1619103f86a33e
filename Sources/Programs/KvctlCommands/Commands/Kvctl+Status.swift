internal import ArgumentParser
internal import CommandSupport
internal import KVClient

extension Kvctl {
    struct StatusCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status", abstract: "Show all members, and what is wrong with them.",
            discussion: "Exit code 1 if there is a problem.", aliases: ["cluster-health"])
        @OptionGroup var connection: ConnectionOptions

        func run() async throws {
            let client = try connection.client()
            let members = try await client.listMembers()
            let reports = await withTaskGroup(of: MemberReport.self) { group in
                for member in members { group.addTask { await MemberReport(member, client) } }
                return await group.reduce(into: [MemberReport]()) { $0.append($1) }
            }.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
            // Other kvd members also report an unstarted member. Avoid listing it twice.
            let problems = reports.flatMap { report in
                let isKnown = reports.contains { other in
                    other.id != report.id && other.problems.contains { $0.contains(report.id) }
                }
                return report.state == .unstarted && isKnown ? [] : report.problems
            }
            if connection.output == .json {
                for report in reports { try JSONOutput.show(report) }
            } else {
                show(reports, problems)
            }
            if !problems.isEmpty { throw Exit(1) }
        }

        private func show(_ reports: [MemberReport], _ problems: [String]) {
            var table = Table(
                "NAME", "ID", "STATE", "TERM", "RAFT INDEX", "STORE INDEX", "CLIENT URL")
            for report in reports {
                table.add(
                    report.name.isEmpty ? "-" : report.name, report.id, report.state.rawValue,
                    report.term.map(String.init) ?? "-", report.raftIndex.map(String.init) ?? "-",
                    report.storeIndex.map(String.init) ?? "-", report.url ?? "-")
            }
            table.show()
            Console.print("")
            if problems.isEmpty { return Console.print("All is well.") }
            for problem in problems {
                Console.print(Console.showsColor ? "\u{1b}[31m\(problem)\u{1b}[0m" : problem)
            }
        }
    }

    struct Ping: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Measure how long each member takes to answer.",
            discussion: """
                READ is a value from the member itself, QUORUM one that a majority agrees on: what \
                a write takes, without the disk. Medians. Exit code 1 if a member does not answer.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Option(name: .shortAndLong, help: "How often each one is asked.")
        var count = 10

        func validate() throws {
            guard (1...10_000).contains(count) else {
                throw ValidationError("--count is from 1 to 10000.")
            }
        }

        func run() async throws {
            let client = try connection.client()
            var table = Table("MEMBER", "CLIENT URL", "READ", "QUORUM")
            var isSilent = false
            for member in try await client.listMembers() {
                guard let url = member.clientURLs.first else { continue }
                let read = await median(client, url, "/v2/keys/")
                let quorum = await median(client, url, "/v2/keys/?quorum=true")
                table.add(member.name, url, read ?? "no answer", quorum ?? "no answer")
                if quorum == nil { isSilent = true }
            }
            table.show()
            if isSilent { throw Exit(1) }
        }

        private func median(
            _ client: KVClient, _ endpoint: String, _ path: String
        ) async -> String? {
            var times: [Duration] = []
            // The first request is not counted, because it also opens the connection.
            for attempt in 0...count {
                let start = ContinuousClock.now
                guard let answer = try? await client.ask(endpoint, path), answer.status < 500 else {
                    return nil
                }
                if attempt > 0 { times.append(ContinuousClock.now - start) }
            }
            return Self.milliseconds(times.sorted()[times.count / 2])
        }

        static func milliseconds(_ time: Duration) -> String {
            let microseconds = time.components.attoseconds / 1_000_000_000_000
            let hundredths = time.components.seconds * 100_000 + microseconds / 10
            let fraction = String(100 + hundredths % 100).dropFirst()
            return "\(hundredths / 100).\(fraction) ms"
        }
    }
}

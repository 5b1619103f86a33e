import ArgumentParser
import DataDirTools
import KVClient
import V3Model

extension Kvctl {
    struct StatusCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status", abstract: "Report the cluster's health and any problems.",
            discussion: """
                Prints a one-line summary, the problems in order of severity, and all members. \
                REVISION, SIZE and QUOTA refer to the v3 keys. MEMORY is followed by its limit, if \
                there is one. CPU is the processor time since startup. A kvd that shares its log \
                with etcd reports whether its data is consistent. Exit code 1 if there is a \
                problem.
                """, aliases: ["cluster-health"])
        @OptionGroup var connection: ConnectionOptions

        func run() async throws {
            let report = try await ClusterReport(
                connection.forAdministration.client(answerTimeout: .seconds(5)),
                isV3: connection.isV3)
            let isWell = report.hasQuorum && report.problems.isEmpty
            if connection.output == .json {
                for member in report.members { try JSONOutput.show(member) }
            } else {
                show(report, isWell: isWell)
            }
            if !isWell { throw Exit(1) }
        }

        private func show(_ report: ClusterReport, isWell: Bool) {
            let color = isWell ? 32 : report.hasQuorum ? 33 : 31
            if Console.showsColor { Console.draw("\u{1b}[1;\(color)m") }
            Console.print(lines: [Array(report.verdict.utf8)])
            if Console.showsColor { Console.draw("\u{1b}[0m") }
            let lines =
                [report.wayOut, report.v3Refusal].compactMap(\.self)
                + report.problems.map { $0.text + $0.adviceWithQuorum }
            let comparisons = (report.members.map(\.comparison) + [report.migrationAdvice])
                .compactMap(\.self)
            Console.print(lines: (lines + comparisons).map { Array("- \($0)".utf8) } + [[]])
            var table = Table(
                "NAME", "ID", "STATE", "TERM", "RAFT INDEX", "STORE INDEX", "CLIENT URL",
                "REVISION", "SIZE", "QUOTA", "MEMORY", "CPU")
            for member in report.members {
                let limit = member.memoryLimitBytes.map { "/" + Self.size($0) } ?? ""
                table.add(
                    member.name.isEmpty ? "-" : member.name, member.id, member.state.rawValue,
                    member.term.map(String.init) ?? "-", member.raftIndex.map(String.init) ?? "-",
                    member.storeIndex.map(String.init) ?? "-", member.url ?? "-",
                    member.revision.map(String.init) ?? "-", Self.size(member.sizeBytes),
                    Self.size(member.quotaBytes), Self.size(member.memoryBytes) + limit,
                    Self.time(member.cpuSeconds),
                    isAlarming: member.state == .unreachable || member.state == .unhealthy)
            }
            table.show()
        }

        private static func time(_ seconds: Double?) -> String {
            guard let seconds else { return "-" }
            let rounded: Double = (seconds * 10).rounded() / 10
            return "\(rounded)s"
        }

        /// One word, such as `1.5MB`, so that a script can split the row at spaces.
        static func size(_ bytes: Int?) -> String {
            bytes.map { ByteText.size($0).replacing(" ", with: "") } ?? "-"
        }
    }

    struct Ping: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Measure each member's response time.",
            discussion: """
                READ is a local read on the member. QUORUM is a linearizable read, which takes as \
                long as a write without the disk sync. Both are medians. Exit code 1 if a member \
                does not respond.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Option(name: .shortAndLong, help: "The number of requests per member.")
        var count = 10

        func validate() throws {
            guard (1...10_000).contains(count) else {
                throw ValidationError("--count must be from 1 to 10000.")
            }
        }

        func run() async throws {
            let client = try connection.forAdministration.client()
            var table = Table("MEMBER", "CLIENT URL", "READ", "QUORUM")
            var isSilent = false
            let access = try await MemberAccess(client, isV3: connection.isV3)
            for member in access.members {
                guard let url = member.clientURLs.first else { continue }
                let read = await median {
                    await answers(client, url, isV3: access.isV3, isQuorum: false)
                }
                let quorum = await median {
                    await answers(client, url, isV3: access.isV3, isQuorum: true)
                }
                table.add(member.name, url, read ?? "no answer", quorum ?? "no answer")
                if quorum == nil { isSilent = true }
            }
            table.show()
            if isSilent { throw Exit(1) }
        }

        /// A refusal is an answer, too.
        private func answers(_ client: KVClient, _ endpoint: String, isV3: Bool, isQuorum: Bool)
            async -> Bool
        {
            guard isV3 else {
                let answer = try? await client.ask(endpoint, "/v2/keys/_kvctl?quorum=\(isQuorum)")
                return answer?.status ?? 500 < 500
            }
            do throws(V3ClientError) {
                let request = RangeRequest(key: Array("_kvctl".utf8), serializable: !isQuorum)
                let _: RangeResponse = try await client.v3.read("kv/range", request, at: endpoint)
                return true
            } catch {
                return error.status != nil
            }
        }

        private func median(_ request: () async -> Bool) async -> String? {
            var times: [Duration] = []
            // The first request is not counted, because it also opens the connection.
            for attempt in 0...count {
                let start = ContinuousClock.now
                guard await request() else { return nil }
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

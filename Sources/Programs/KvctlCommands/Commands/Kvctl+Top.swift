import ArgumentParser
import DataDirTools
import KVClient

extension Kvctl {
    struct Top: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the cluster's requests by client and by key.",
            discussion: """
                Totals cover all members and both APIs. Rates cover the last three seconds, and a \
                slow call takes more than 100 ms. On a terminal, the output refreshes until \
                Ctrl-C. With auth it needs root.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Option(help: "The column to sort by.")
        var by = Order.written
        @Option(name: [.customShort("n"), .long], help: "The number of rows per table, up to 20.")
        var rows = 5
        @Flag(help: "Print once, even on a terminal.")
        var once = false

        enum Order: String, ExpressibleByArgument, CaseIterable {
            case written, hour, calls, watches, slow
        }

        func validate() throws {
            guard (1...20).contains(rows) else {
                throw ValidationError("--rows must be from 1 to 20.")
            }
        }

        func run() async throws {
            let client = try connection.forAdministration.client()
            let isLive = Console.printsToTerminal && !once && connection.output == .plain
            var report = try await client.traffic()
            // The members begin to count reads at the first request.
            for _ in 0..<40 where !report.ready {
                try await Task.sleep(for: .milliseconds(250))
                report = try await client.traffic()
            }
            guard connection.output == .plain else { return try JSONOutput.show(report) }
            guard isLive else { return Console.draw(text(report)) }
            while true {
                Console.draw("\u{1b}[H\u{1b}[J" + text(report))
                try await Task.sleep(for: .seconds(1))
                report = try await client.traffic()
            }
        }

        private func text(_ report: KVClient.Traffic) -> String {
            let missing =
                report.missing.isEmpty ? "" : " No figures of \(Self.list(report.missing))."
            var clients = Table("CLIENT", "CALLS/S", "WRITTEN/S", "LAST HOUR", "WATCHES", "SLOW/S")
            for row in best(report.clients) {
                clients.add(
                    row.name, "\(row.calls)", Self.size(row.writtenBytes),
                    Self.size(row.totalBytes),
                    "\(row.watches)", "\(row.slowCalls)")
            }
            var prefixes = Table(
                "PREFIX", "API", "CALLS/S", "WRITTEN/S", "LAST HOUR", "WATCHES", "SLOW/S", "WRITER")
            for row in best(report.prefixes) {
                prefixes.add(
                    row.name.isEmpty ? "(none)" : row.name, "v\(row.api ?? 0)", "\(row.calls)",
                    Self.size(row.writtenBytes), Self.size(row.totalBytes), "\(row.watches)",
                    "\(row.slowCalls)", row.writer ?? "-")
            }
            var keys = Table("BUSIEST KEY", "API", "CALLS/S", "WRITTEN/S", "LAST HOUR", "WRITER")
            for row in best(report.keys) {
                keys.add(
                    row.name, "v\(row.api ?? 0)", "\(row.calls)", Self.size(row.writtenBytes),
                    Self.size(row.totalBytes), row.writer ?? "-")
            }
            var largest = Table("LARGEST KEY", "API", "SIZE")
            for row in report.largest.prefix(rows) {
                largest.add(row.name, "v\(row.api ?? 0)", Self.size(row.totalBytes))
            }
            let tables = [clients, prefixes, keys, largest].map { $0.text() }
            return (["Calls on keys at \(Self.list(report.members)).\(missing)"] + tables)
                .joined(separator: "\n\n") + "\n"
        }

        private func best(_ all: [KVClient.Traffic.Row]) -> ArraySlice<KVClient.Traffic.Row> {
            func figure(_ row: KVClient.Traffic.Row) -> Int {
                switch by {
                case .written: row.writtenBytes
                case .hour: row.totalBytes
                case .calls: row.calls
                case .watches: row.watches
                case .slow: row.slowCalls
                }
            }
            return all.sorted { figure($0) > figure($1) }.prefix(rows)
        }

        private static func list(_ names: [String]) -> String {
            TerminalText.escaped(Array(names.joined(separator: ", ").utf8))
        }

        private static func size(_ bytes: Int) -> String { StatusCommand.size(bytes) }
    }
}

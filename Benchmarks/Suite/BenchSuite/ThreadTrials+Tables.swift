import LoadGenerator

extension ThreadTrials {
    static func table(_ rows: [Row]) -> String {
        let threads = namedThreads(rows)
        var header = ["load", "server", "writes", "CPU of all members", "member"]
        header += threads.map { $0 == clientThreads ? "client threads" : "`\($0)`" }
        header += ["others", "ceiling"]
        let cells = rows.flatMap { lines(of: $0, threads: threads) }
        return Markdown.table(
            header, cells.map { $0 + [String](repeating: "", count: header.count - $0.count) })
    }

    /// Compares the first server with the others. Returns nil without a load in use.
    static func inUseTable(_ rows: [Row]) -> String? {
        let groups: [[Row]] = Load.inUse.map { load in rows.filter { $0.load == load } }
            .filter { !$0.isEmpty }
        guard let servers = groups.first?.map(\.server) else { return nil }
        var header = ["load"]
        for server in servers { header += ["\(server) writes", "CPU for each"] }
        header += servers.dropFirst().map { "\(servers[0]) to \($0)" }
        let cells = groups.map { group -> [String] in
            let rates: [Double] = group.map { $0.writesPerSecond ?? 0 }
            var line = [group[0].load.title]
            for row in group { line += totals(row) }
            for rate in rates.dropFirst() { line.append(decimals(rates[0] / max(1, rate), 1)) }
            return line
        }
        return Markdown.table(header, cells)
    }

    /// Any further thread gets a column if it takes half the time of a row's busiest one.
    private static func namedThreads(_ rows: [Row]) -> [String] {
        let usual = ["kvd-engine", clientThreads, "kvd-wal"]
        var busy = Set<String>()
        for row in rows {
            let threshold = row.serialMicroseconds / 2
            for (name, time) in [row.leader, row.follower].joined() where time > threshold {
                busy.insert(name)
            }
        }
        return usual + busy.subtracting(usual).sorted()
    }

    private static func lines(of row: Row, threads: [String]) -> [[String]] {
        var first = [row.load.title, row.server] + totals(row)
        guard row.serialMicroseconds > 0 else { return [first] }
        let ceiling: Double = (1000 / row.serialMicroseconds).rounded() * 1000
        first += ["leader"] + columns(row.leader, threads)
        first.append(decimals(ceiling, 0) + "/s")
        return [first, ["", "", "", "", "follower"] + columns(row.follower, threads)]
    }

    /// A server that is too slow for its readers has had less work, so its rate gets a note.
    private static func totals(_ row: Row) -> [String] {
        guard let rate = row.writesPerSecond, let cpu = row.cpuMicroseconds else {
            return ["", ""]
        }
        var note = ""
        if let reads = row.readsPerSecond, reads < 0.9 * Double(ClusterUse.readsPerSecond) {
            note = ", **only \(decimals(reads, 0)) gets/s**"
        }
        return ["\(decimals(rate, 0))/s\(note)", "\(decimals(cpu, 1)) µs"]
    }

    private static func columns(_ times: [String: Double], _ named: [String]) -> [String] {
        let others = times.filter { !named.contains($0.key) }.values.reduce(0, +)
        return (named.map { times[$0] ?? 0 } + [others]).map { decimals($0, 1) + " µs" }
    }
}

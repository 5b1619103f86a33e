import LoadGenerator

/// Plain HTTP against TLS, measured with `wrk`, because the load generator of v2 speaks no
/// TLS: `Scripts/bench tls`.
struct TLSComparison: Sendable {
    var load: Duration
    var roundCount: Int
    var connectionCount: Int

    /// A load, with its script for `wrk`. `new` opens a connection for each get.
    private static let loads = [
        (
            name: "put",
            script: """
            local value = "value=" .. string.rep("x", 128)
            local headers = { ["Content-Type"] = "application/x-www-form-urlencoded" }
            local n = 0
            function request()
                n = (n + 7919) % 10000
                return wrk.format("PUT", "/v2/keys/tls/" .. n, headers, value)
            end
            """
        ),
        (name: "get", script: ""),
        (name: "new", script: #"wrk.headers["Connection"] = "close""#),
    ]

    /// Returns a Markdown table of medians in requests a second.
    func run(
        _ servers: [ServerProgram], on testbed: Testbed, report: (String) -> Void
    ) throws(BenchError) -> String {
        let folder = testbed.folder
        let (certificate, key) = try testbed.makeCertificate()
        for load in Self.loads {
            try FileText.write(load.script + "\n", to: "\(folder)/\(load.name).lua")
        }
        var rates: [String: [Double]] = [:]
        for _ in 0..<roundCount {
            for server in servers {
                let secureURL = try ServerCluster.freeSecureURL()
                let cluster = try ServerCluster(
                    server, otherClientURL: secureURL,
                    flags: ["--cert-file", certificate, "--key-file", key])
                for url in [cluster.endpoints[0].url, secureURL] {
                    let scheme = url == secureURL ? "https" : "http"
                    for load in Self.loads {
                        let rate = try wrk(url, script: "\(folder)/\(load.name).lua")
                        rates["\(server.name) \(scheme) \(load.name)", default: []].append(rate)
                        report(
                            "\(server.name)  \(scheme)  \(load.name): \(decimals(rate, 0)) req/s")
                    }
                }
            }
        }
        return Self.table(rates.mapValues(Comparison.median), servers.map(\.name))
    }

    private func wrk(_ url: String, script: String) throws(BenchError) -> Double {
        let seconds = max(1, Int(load.inSeconds.rounded()))
        let output = try Program.output(
            of: [
                "wrk", "-t", "1", "-c", "\(connectionCount)", "-d", "\(seconds)s", "-s", script,
                "\(url)/v2/keys/ready",
            ], patience: load + .seconds(60))
        guard let rate = Self.rate(in: output) else {
            throw BenchError(.program("wrk", reason: "it prints no rate"), advice: output)
        }
        return rate
    }

    static func rate(in output: String) -> Double? {
        let line = output.split(separator: "\n").first { $0.hasPrefix("Requests/sec:") }
        return line?.split(separator: " ").last.flatMap { Double($0) }
    }

    static func table(_ rates: [String: Double], _ servers: [String]) -> String {
        func rate(_ server: String, _ scheme: String, _ load: String) -> Double {
            rates["\(server) \(scheme) \(load)"] ?? 0
        }
        func ratio(_ one: Double, _ other: Double) -> String {
            other > 0 ? decimals(one / other, 2) : ""
        }
        var header = ["load"]
        for server in servers { header += ["\(server) http", "https", ""] }
        for server in servers.dropFirst() { header.append("\(servers[0]) to \(server), https") }
        let rows = loads.map { load in
            var row = [load.name]
            for server in servers {
                let (plain, secure) = (
                    rate(server, "http", load.name), rate(server, "https", load.name)
                )
                row += [decimals(plain, 0), decimals(secure, 0), ratio(secure, plain)]
            }
            for server in servers.dropFirst() {
                row.append(
                    ratio(
                        rate(servers[0], "https", load.name), rate(server, "https", load.name)))
            }
            return row
        }
        return Markdown.table(header, rows)
    }
}

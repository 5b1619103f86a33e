import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// `/metrics` has the names, types and labels that dashboards and alerts for etcd use.
@Suite(.long) struct MetricsNamesTests {
    /// `Fixtures/http/metrics-2.3.8.txt` and `metrics-3.txt` hold a family a line.
    @Test func allNamesOfEtcdAreThere() throws {
        let cluster = try KvdCluster(size: 3).started()
        for n in 0..<2 { try makeTraffic(cluster.client(n)) }
        // Messages to a stopped member fail.
        cluster.killNine(2)
        for file in ["metrics-2.3.8.txt", "metrics-3.txt"] {
            let url = ProcessSupport.packageFolder.appending(path: "Fixtures/http/\(file)")
            let wanted = try String(contentsOf: url, encoding: .utf8).split(separator: "\n")
                .filter { !$0.hasPrefix("#") }.map(String.init)
            #expect(wanted.count > 10)
            var missing = wanted
            try waitUntil("all of \(file); there is no \(missing)") {
                let found = try families(cluster.client(0)).union(families(cluster.client(1)))
                missing = wanted.filter { !found.contains($0) }
                return missing.isEmpty
            }
        }
    }

    private func makeTraffic(_ client: HTTPConnection) throws {
        for (method, target, form) in [
            ("PUT", "a", "value=1"), ("PUT", "a", "value=2&prevExist=true"),
            ("PUT", "a", "value=3&prevValue=2"), ("PUT", "a", "value=3&prevValue=no"),
            ("POST", "queue", "value=1"), ("GET", "a", nil), ("GET", "?recursive=true", nil),
            ("GET", "a?quorum=true", nil), ("GET", "none", nil), ("DELETE", "a?prevValue=no", nil),
            ("DELETE", "a?prevValue=3", nil), ("PUT", "b", "value=1"), ("DELETE", "b", nil),
        ] as [(String, String, String?)] {
            _ = try client.request(method, "/v2/keys/\(target)", form: form)
        }
        _ = try client.request("GET", "/livez")
    }

    /// Each family as `NAME TYPE LABEL,LABEL`.
    private func families(_ client: HTTPConnection) throws -> Set<String> {
        var (family, found) = ("", Set<String>())
        for line in try client.request("GET", "/metrics").text.split(separator: "\n") {
            if line.hasPrefix("# TYPE ") { family = String(line.dropFirst("# TYPE ".count)) }
            if line.hasPrefix("#") { continue }
            let labels = line.matches(of: /(\w+)="(?:[^"\\]|\\.)*"/).map { String($0.1) }
                .filter { !["le", "quantile"].contains($0) }.sorted()
            found.insert(
                labels.isEmpty ? family : "\(family) \(labels.joined(separator: ","))")
        }
        return found
    }
}

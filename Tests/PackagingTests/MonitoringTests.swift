import Foundation
import ProcessSupport
import Processes
import Testing

/// The alerts and the dashboard ask for figures that members have.
@Suite struct MonitoringTests {
    private static let folder = ProcessSupport.packageFolder.appending(path: "Packaging/monitoring")

    /// The names of etcd's and kvd's figures in `text`, without the suffixes of histograms.
    private static func figures(in text: String) -> Set<String> {
        let names = text.matches(of: /\b(?:etcd|grpc_server|kvd|process)_[a-z0-9_]+/).map {
            String($0.0)
        }
        return Set(names.map { $0.replacing(/_(?:bucket|sum|count)$/, with: "") })
    }

    @Test func membersHaveEveryFigure() throws {
        let rules = try String(
            contentsOf: Self.folder.appending(path: "kvd.rules.yml"), encoding: .utf8)
        let board = try Data(contentsOf: Self.folder.appending(path: "kvd.dashboard.json"))
        let queries = Self.queries(in: try JSONSerialization.jsonObject(with: board))
        #expect(queries.count > 15)
        let wanted = Self.figures(in: rules + queries.joined(separator: "\n"))
        #expect(wanted.count > 15)
        let found = try MemberFigures.ofCluster()
        #expect(wanted.subtracting(found) == [])
    }

    /// Every `expr` below a value of JSON.
    private static func queries(in value: Any) -> [String] {
        if let list = value as? [Any] { return list.flatMap(queries) }
        guard let object = value as? [String: Any] else { return [] }
        return (object["expr"] as? String).map { [$0] } ?? object.values.flatMap(queries)
    }

    /// Prometheus's own tool judges the alerts, on machines that have it.
    @Test(
        .enabled(if: ExternalPrograms.promtool != nil),
        arguments: [["check", "rules", "kvd.rules.yml"], ["test", "rules", "kvd.rules.test.yml"]])
    func promtoolAcceptsTheAlerts(_ arguments: [String]) throws {
        let promtool = try #require(ExternalPrograms.promtool)
        let text = try Invocation([promtool.path] + arguments, in: Self.folder.path).output()
        #expect(text.contains("SUCCESS"), "\(text)")
    }
}

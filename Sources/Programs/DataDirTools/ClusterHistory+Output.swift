import Cluster
import TextFormats

extension ClusterHistory {
    var summary: String { "\(name?.description ?? "unnamed") (\(beginning))" }

    func add(to line: inout JSONObject) {
        if let name { line.string("history", "\(name)") }
        line.string("historyOrigin", "\(origin)")
        if let parent = fork.parent { line.string("historyParent", "\(parent)") }
        guard fork.index > 0 else { return }
        line.number("forkIndex", fork.index)
        line.number("forkRevision", fork.revision)
    }
}

import ProcessSupport
import TestSupport

/// The names of the figures in `/metrics`.
enum MemberFigures {
    /// Starts a cluster, and returns what its leader and its follower have.
    static func ofCluster() throws -> Set<String> {
        let cluster = try KvdCluster(size: 2)
        try cluster.startAll()
        try cluster.waitReady()
        // The figures of v3 appear with its first write.
        let put = try cluster.client(0).json("POST", "/v3/kv/put", #"{"key":"YQ=="}"#)
        guard put.status == 200 else { throw HarnessError(put.text) }
        var names = Set<String>()
        for member in cluster.members.indices {
            let page = try cluster.client(member).request("GET", "/metrics").text
            names.formUnion(page.matches(of: /TYPE (\w+)/).map { String($0.1) })
        }
        return names
    }
}

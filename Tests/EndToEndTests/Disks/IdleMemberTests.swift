import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

@Suite(.long) struct IdleMemberTests {
    private func changeTimes(in folder: String) throws -> String {
        try Invocation(["find", folder, "-printf", "%p %T@\\n"]).run().output
    }

    @Test func probesAndScrapesChangeNoFile() throws {
        let cluster = try KvdCluster(size: 1).started()
        let client = try HTTPConnection(port: cluster.clientPorts[0])
        var last = (times: "", at: ContinuousClock.now)
        try waitUntil("12 seconds without a write", within: .seconds(60)) {
            for path in ["/health", "/readyz", "/livez", "/metrics", "/v2/status"] {
                _ = try client.request("GET", path)
            }
            // This is the interval of the probes.
            usleep(500_000)
            let times = try changeTimes(in: cluster.setups[0].dataDirectory)
            if times != last.times { last = (times, .now) }
            return ContinuousClock.now - last.at > .seconds(12)
        }
        try waitUntil("the growth that an old etcdctl looks for") {
            _ = try client.request("GET", "/debug/vars")
            return try changeTimes(in: cluster.setups[0].dataDirectory) != last.times
        }
    }
}

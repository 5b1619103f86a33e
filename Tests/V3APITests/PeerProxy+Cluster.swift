import ProcessSupport
import TestSupport
import V3Model

extension PeerProxy {
    /// Returns a cluster, a client of each member, and a link from a follower to the leader.
    func startCluster(size: Int = 3, _ flags: [String] = []) throws -> (
        KvdCluster, [KeysClient], Link
    ) {
        let cluster = try KvdCluster(
            size: size, extra: ["--heartbeat-interval", "20", "--election-timeout", "5000"] + flags)
        for n in 0..<size { try cluster.setups[n].advertise(self, as: n) }
        let clients = try cluster.started().members.indices.map { try KeysClient(cluster, $0) }
        var leaderNumber = 0
        for (n, client) in clients.enumerated() {
            let status: StatusResponse = try client.grpc.call(
                "/etcdserverpb.Maintenance/Status", EmptyMessage())
            know(String(status.header.memberID, radix: 16), as: n)
            if status.leader == status.header.memberID { leaderNumber = n }
        }
        return (cluster, clients, Link(from: (leaderNumber + 1) % size, to: leaderNumber))
    }
}

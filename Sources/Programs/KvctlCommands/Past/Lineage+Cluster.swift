import Cluster
import DataDirTools
import KVClient
import RaftModel

extension Lineage {
    /// Asks all endpoints, because a write can go to any of them.
    static func ask(_ client: KVClient) async throws(CommandError) -> Lineage {
        let witnesses = await Witness.ask(client.endpoints, client)
        let all = witnesses.compactMap { witness in
            witness.cluster.flatMap { ClusterID(hex: $0) }.map {
                Lineage(cluster: $0, history: ClusterHistory(witness.status?.history))
            }
        }
        guard let own = all.first(where: { $0.history.name != nil }) ?? all.first else {
            let failures = witnesses.map { "\($0.url): \($0.failure)" }.joined(separator: "; ")
            throw CommandError("no endpoint reports its cluster: \(failures)")
        }
        // An etcd, an earlier kvd and a member that joins report no history.
        for other in all where !own.mayBe(other) {
            guard other.cluster != own.cluster || other.history != .inherited else { continue }
            throw CommandError(
                "the endpoints belong to \(own), and to \(other). Use only one cluster.")
        }
        return own
    }
}

extension ClusterHistory {
    fileprivate init(_ status: KVClient.Status.History?) {
        let origins: [Origin] = [.new, .restored, .recovered, .forced]
        self.init(origin: origins.first { "\($0)" == status?.origin } ?? .inherited)
        name = Name(hex: status?.name ?? "")
        fork = Fork(
            parent: Name(hex: status?.parent ?? ""), index: status?.forkIndex ?? 0,
            revision: status?.forkRevision ?? 0)
    }
}

package import Addresses
internal import RaftModel

/// Identifies the members of a running cluster for one that joins it. `--initial-cluster` has names
/// and URLs, the peers' `/members` has ids and URLs. Source: `reference/peer-protocol.md` §7, step
/// 3.
package enum MemberMatcher {
    /// Returns the members, sorted by id, with the running cluster's ids and the names of
    /// `--initial-cluster`.
    ///
    /// Members match if their sets of URLs are equal after resolving host names.
    package static func members(
        _ cluster: InitialCluster, running: [Member], resolve: HostResolver.Resolve
    ) throws(BootstrapError) -> [Member] {
        guard cluster.members.count == running.count else {
            throw fault("member count is unequal", cluster, running)
        }
        guard Set(running.map(\.id)).count == running.count else {
            throw fault("two of the running members have the same id", cluster, running)
        }
        var unmatched = running
        var result: [Member] = []
        for local in cluster.members {
            let position = unmatched.firstIndex { member in
                guard let urls = try? EndpointURL.list(member.peerURLs) else { return false }
                return HostResolver.areEqual(local.urls, urls, resolve: resolve)
            }
            guard let position else {
                throw fault("unmatched member while checking PeerURLs", cluster, running)
            }
            var member = unmatched.remove(at: position)
            member.name = local.name
            result.append(member)
        }
        return result.sorted { $0.id < $1.id }
    }

    private static func fault(
        _ reason: String, _ cluster: InitialCluster, _ running: [Member]
    ) -> BootstrapError {
        let members = running.map { "\($0.id)=\($0.peerURLs.joined(separator: ","))" }
        return .membersDiffer(
            reason: "\(reason) (the running cluster has \(members.joined(separator: "; ")))",
            cluster: cluster.description)
    }
}

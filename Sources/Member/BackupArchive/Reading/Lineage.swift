package import Cluster
package import RaftModel

/// The past of a cluster: its own history, and each ancestor up to the point where it was left.
package struct Lineage: Sendable, CustomStringConvertible {
    package let cluster: ClusterID
    /// Only its name, origin and fork count, which a member's status has.
    package let history: ClusterHistory

    package init(cluster: ClusterID, history: ClusterHistory) {
        (self.cluster, self.history) = (cluster, history)
    }

    package var description: String { "cluster \(cluster), \(history)" }

    package func mayBe(_ other: Lineage) -> Bool {
        cluster == other.cluster && history.mayBe(other.history)
    }

    /// Whether the state after the entry `index` of `source` is in this past. It knows one parent.
    package func includes(_ source: Lineage, at index: UInt64) -> Bool {
        if mayBe(source) { return true }
        guard index <= history.fork.index else { return false }
        if let parent = history.fork.parent, let name = source.history.name {
            return parent == name
        }
        return cluster == source.cluster || index == history.fork.index
    }
}

extension ClusterHistory {
    /// Whether both can be one history. A history runs without its name at first.
    func mayBe(_ other: ClusterHistory) -> Bool {
        if let name, let otherName = other.name { return name == otherName }
        // A member's status has no hash.
        if startHash != 0, other.startHash != 0 { return beginsLike(other) }
        guard fork == other.fork else { return false }
        // An etcd or an earlier kvd among the founders does not record that the cluster is new.
        return origin == other.origin || [self, other].contains(ClusterHistory(origin: .new))
    }
}

package import Cluster
import Logging
import Raft
package import RaftModel
import StateMachine

/// Periodic duties: a member publishes its name and client URLs, and a leader maintains the cluster
/// version. `Engine+Clock` keeps the cluster's clock.
extension Engine {
    /// Whether this leader has applied an entry of its own term. Only then does it know everything
    /// that earlier leaders committed.
    var isEstablishedLeader: Bool { raft.isLeader && appliedTerm == raft.term }

    func performDuties() {
        publishIfNeeded()
        guard isEstablishedLeader else {
            versionCheckDue = nil
            return
        }
        syncIfDue()
        if versionCheckDue.map({ $0 <= now }) ?? true {
            versionCheckDue = now + Self.versionCheckInterval
            // A proposal that was not applied since the last check is lost.
            isVersionProposed = false
            effects.wantsVersions = true
        }
    }

    private static var versionCheckInterval: Int64 { 4_000_000_000 }

    // MARK: Publication

    /// Proposes this member's attributes until they are applied.
    private func publishIfNeeded() {
        guard !isPublished, !isPublishing, raft.leader != .none else { return }
        guard isMember else { return }
        isPublishing = true
        let path = Array(StorePath.attributes(configuration.member).utf8)
        let value = MemberJSON.attributes(configuration.attributes)
        put(path, value, owner: .publication)
    }

    func published() {
        isPublishing = false
        isPublished = true
        let urls = configuration.attributes.clientURLs.joined(separator: " ")
        serverLog.info(
            """
            published {Name:\(configuration.attributes.name) ClientURLs:[\(urls)]} \
            to cluster \(configuration.cluster)
            """)
    }

    // MARK: Cluster version

    /// Takes the other members' answers to `GET /version`, or nil for those that did not answer.
    package func versionsLearnt(_ others: [MemberID: MemberVersions?]) {
        guard isEstablishedLeader, !isVersionProposed else { return }
        if let current = clusterVersion, current.withoutPatch > .served.withoutPatch {
            // The data was written by an etcd 3.x.
            isVersionProposed = true
            return put(
                Array(StorePath.version.utf8),
                Array(SemanticVersion.served.withoutPatch.description.utf8), owner: nil)
        }
        var all = others
        all[configuration.member] = MemberVersions(server: .served, cluster: clusterVersion)
        let decision = ClusterVersion.decide(current: clusterVersion, members: all)
        if let warning = ClusterVersion.outdatedLeaderWarning(local: .served, members: all) {
            serverLog.warning("\(warning)")
        }
        guard let version = decision.version else { return }
        if let line = decision.logLine { serverLog.info("\(line)") }
        isVersionProposed = true
        put(Array(StorePath.version.utf8), Array(version.description.utf8), owner: nil)
    }

    func put(_ path: [UInt8], _ value: [UInt8], owner: PendingRequests.Owner?) {
        path.withUnsafeBytes { path in
            value.withUnsafeBytes { value in
                var view = RequestView()
                view.method = .put
                (view.path, view.value) = (path, value)
                enqueue(view, owner: owner)
            }
        }
    }
}

import Cluster
import Logging
import RaftModel
import StateMachine

/// Logs the changes that applied entries make to the cluster, in etcd's words where it has some.
struct ClusterEventLog {
    private let configuration: EngineConfiguration
    private var log: Logger { configuration.serverLog }

    init(_ configuration: EngineConfiguration) { self.configuration = configuration }

    func write(_ effect: Membership.Effect) {
        switch effect {
        case .added(let member):
            // Members of the first configuration have their names from the start.
            let kind = member.id == configuration.member ? "local member" : "member"
            log.notice(
                """
                added \(kind) \(member.id) [\(member.peerURLs.joined(separator: " "))] to cluster \
                \(configuration.cluster)
                """)
        case .updated(let member):
            log.notice(
                """
                updated member \(member.id) [\(member.peerURLs.joined(separator: " "))] in cluster \
                \(configuration.cluster)
                """)
        case .removed(let id):
            log.notice("removed member \(id) from cluster \(configuration.cluster)")
        }
    }

    func write(_ note: Applied.ClusterNote) {
        switch note {
        case .learner(let id, .success(let effect)):
            write(effect)
            if case .added = effect { log.notice("member \(id) votes once it has caught up") }
        case .attributesUnreadable(let id):
            log.warning("member \(id) published invalid member JSON")
        case .versionUnreadable(let text):
            log.warning("the cluster version is set to \(text), which is not a valid version")
        case .versionTooHigh(_, let fault): log.critical("\(fault)")
        case .versionSet(let version, let old): write(version, after: old)
        case .etcdDataAdopted: log.notice("the cluster continues the v3 data of etcd")
        case .synced, .hashReported, .leaseChanged, .learner(_, .failure): break
        }
    }

    /// The log names the versions that clients are told, and those that an etcd 3 has set.
    private func write(_ version: SemanticVersion, after old: SemanticVersion?) {
        let form = configuration.mode.versionForm(usesV3: false)
        func shown(_ version: SemanticVersion) -> String {
            let isKept = form == .etcd2 || ClusterVersion.isOfEtcd3(version)
            return (isKept ? version : form.serverVersion).majorMinor
        }
        guard let old else {
            return log.notice("set the initial cluster version to \(shown(version))")
        }
        guard shown(old) != shown(version) else { return }
        log.notice("updated the cluster version from \(shown(old)) to \(shown(version))")
    }

    func write(_ verdict: ContentHashes.Verdict) {
        switch verdict {
        case .fine: break
        case .noMajority(let index):
            log.error(
                """
                the members' stores differ after entry \(index), and no majority agrees on one: \
                compare them with kvd-dump store, and restore from a backup
                """)
        case .differs(let index, let own, let theirs):
            let (own, theirs) = (String(own, radix: 16), String(theirs, radix: 16))
            log.critical(
                """
                the store of this member hashes to \(own) after entry \(index), but that of a \
                majority to \(theirs): it was restored from another backup, or faulty memory or a \
                faulty disk has changed it. This member serves no requests until it has fetched \
                the leader's store
                """)
        }
    }

    func writePublication() {
        let urls = configuration.attributes.clientURLs.joined(separator: " ")
        log.info(
            """
            published {Name:\(configuration.attributes.name) ClientURLs:[\(urls)]} \
            to cluster \(configuration.cluster)
            """)
    }

    func writeInstallation(of image: StateImage, replacing index: UInt64) {
        log.notice(
            """
            the state is now that of the leader's snapshot at index \(image.index), term \
            \(image.term), with \(image.keyCounts); it was at index \(index)
            """)
    }
}

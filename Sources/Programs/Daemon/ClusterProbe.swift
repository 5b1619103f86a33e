import Addresses
import Cluster
import Dispatch
import Logging
import NIOCore
import NameLookup
import RaftModel
import ServerSettings
import Sockets
import Storage
import Synchronization
import PeerTransport

/// Asks other members before this one makes its first log: which cluster it joins, and whether it
/// had a log before.
///
/// Blocks the starting thread. Only the HTTP client uses the event loop.
struct ClusterProbe {
    let client: PeerClient
    private let eventLoop: any EventLoop
    private let log = Logger(label: "etcdserver")

    init(eventLoop: any EventLoop, security: TransportSecurity) {
        self.eventLoop = eventLoop
        client = PeerClient(eventLoop: eventLoop, security: security)
    }

    // MARK: Joining

    /// Finds the running cluster that `--initial-cluster` names. Returns this member's identity for
    /// its log, the other members with the ids that the cluster gave them, and its mode. Source:
    /// `reference/peer-protocol.md` §7, steps 2 to 4.
    func runningCluster(
        _ configuration: ServerConfiguration
    ) throws(StartError) -> (
        own: WALMetadata, hosts: [Member], mode: EtcdMode.Record, etcd: EtcdRelease?
    ) {
        let (listing, members) = try match(configuration)
        guard let own = members.first(where: { $0.name == configuration.name }) else {
            preconditionFailure("checked: \(configuration.name) is in the initial cluster")
        }
        // This id had a log. Without it, the member would break its promises.
        guard own.clientURLs.isEmpty else { throw alreadyBootstrapped(own.id) }
        let hosts = members.filter { $0.id != own.id }
        let etcd = try checkVersions(of: hosts)
        let identity = WALMetadata(memberID: own.id, clusterID: listing.cluster)
        let ofEtcd = EtcdMode.Record(
            hasV3: etcd != nil, rules: etcd == nil ? .undecided : .formerEtcd3)
        return (identity, hosts, listing.mode?.record ?? ofEtcd, etcd)
    }

    /// Repeats a failed search while a name that it needed has no address.
    private func match(
        _ configuration: ServerConfiguration
    ) throws(StartError) -> (MemberListing, [Member]) {
        let others = configuration.initialCluster.members.filter { $0.name != configuration.name }
        let (urls, wait) = (others.flatMap(\.urls).sorted(), NameWait())
        while true {
            var missing = wait.lookUp(urls.hosts).failures
            do {
                return try firstMatch(of: urls) { running throws(BootstrapError) in
                    try Self.members(configuration, running: running, missing: &missing)
                }
            } catch {
                guard wait.pauses(for: missing) else { throw error }
            }
        }
    }

    /// Looks up hosts only if the texts of the URLs differ.
    private static func members(
        _ configuration: ServerConfiguration, running: [Member], missing: inout [LookupError]
    ) throws(BootstrapError) -> [Member] {
        var cluster = configuration.initialCluster
        if let same = try? MemberMatcher.members(cluster, running: running, resolve: { _ in nil }) {
            return same
        }
        let (named, listed) = (Set(cluster.urls.hosts), Set(running.peerHosts))
        let found = NameWait().lookUp(Array(named.union(listed)))
        // A name that both lists have matches without an address.
        missing = found.failures.filter { named.contains($0.name) != listed.contains($0.name) }
        if case .dns = configuration.bootstrap {
            // The SRV record of a former member may have outlived its host.
            let gone = Set(missing.map(\.name))
            cluster = InitialCluster(
                cluster.members.filter {
                    $0.name == configuration.name || gone.isDisjoint(with: $0.urls.hosts)
                })
        }
        return try MemberMatcher.members(cluster, running: running) { found.addresses[$0] }
    }

    /// Asks all of `urls` at once and returns the first listing that matches the flags. So members
    /// that are down do not delay the start, and one that is behind may have an old listing.
    private func firstMatch(
        of urls: [EndpointURL], match: (_ running: [Member]) throws(BootstrapError) -> [Member]
    ) throws(StartError) -> (MemberListing, [Member]) {
        let answers = Answers<MemberListing>()
        for (place, url) in urls.enumerated() {
            client.fetchMembers(from: [url]).whenComplete { answers.add(place, $0) }
        }
        var fault: (place: Int, fault: BootstrapError)?
        for _ in urls {
            let (place, answer) = answers.next()
            let listing: MemberListing
            do { listing = try answer.get() } catch {
                log.warning("could not get cluster response from \(urls[place]): \(error)")
                continue
            }
            guard !listing.guessesMode else {
                log.warning("\(urls[place]) could not read its member/mode: restart that member")
                continue
            }
            do throws(BootstrapError) {
                return (listing, try match(listing.members))
            } catch  where place < fault?.place ?? .max {
                fault = (place, error)
            } catch {}
        }
        guard let fault = fault?.fault else { throw Self.nobodyAnswered(urls) }
        throw StartError(
            notes: [
                ConfigurationNote(.critical, "etcdmain", fault.description),
                ConfigurationNote(.info, "etcdmain", fault.advice),
            ])
    }

    private static func nobodyAnswered(_ urls: [EndpointURL]) -> StartError {
        StartError(
            notes: [
                ConfigurationNote(
                    .critical, "etcdmain",
                    "cannot fetch cluster info from peer urls: could not retrieve cluster "
                        + "information from the given urls"),
                ConfigurationNote(
                    .info, "etcdmain",
                    "None of \(urls.map(\.description).joined(separator: ", ")) answered (see "
                        + "above). Give the running members' peer URLs in --initial-cluster, and "
                        + "check that they are reachable from here; to form a new cluster, set "
                        + "--initial-cluster-state new."),
            ])
    }

    /// Asks until a member tells the cluster's version, which a new cluster may not have yet. The
    /// first attempt is short, because it also waits for members that are down.
    private func versions(of hosts: [Member]) -> [MemberID: MemberVersions?] {
        let peers = hosts.compactMap(Peer.init)
        func ask(seconds: Int64) -> [MemberID: MemberVersions?] {
            (try? client.fetchVersions(of: peers, timeout: .seconds(seconds)).wait()) ?? [:]
        }
        var versions = ask(seconds: 1)
        for seconds: Int64 in [3, 10, 10] where versions.values.allSatisfy({ $0?.cluster == nil }) {
            log.warning("no member has reported the cluster's version: asking again")
            for _ in 0..<50 { StartupReservation.rest() }
            versions = ask(seconds: seconds)
        }
        return versions
    }

    /// Returns the release whose rules this member has to follow, or nil if all are kvds or etcd 2.
    private static func release(among versions: some Sequence<MemberVersions?>) throws(StartError)
        -> EtcdRelease?
    {
        let known = versions.compactMap(\.self).filter { ClusterVersion.isOfEtcd3($0.server) }
        let releases = known.compactMap { EtcdRelease($0.server) }.sorted()
        // A new or restored cluster of etcds has version 3.0 until all its members have started.
        let decided = known.compactMap(\.cluster).filter { $0 != SemanticVersion(3, 0) }
        guard releases.count == known.count, decided.allSatisfy(EtcdRelease.canShare) else {
            return nil
        }
        guard Set(releases.map(\.rules)).count < 2 else {
            let names = Set(releases).sorted().map(\.description).joined(separator: " and ")
            throw StartError(
                "etcdmain",
                "the members run etcd \(names), which apply some transactions differently. Run the "
                    + "same release on all, and start this member again. Its data dir is unchanged")
        }
        return releases.first
    }

    private func checkVersions(of hosts: [Member]) throws(StartError) -> EtcdRelease? {
        let versions = versions(of: hosts)
        if let release = try Self.release(among: versions.values) { return release }
        guard !ClusterVersion.canJoin(Array(versions.values)) else { return nil }
        guard versions.values.contains(where: { $0 != nil }) else {
            throw StartError(
                "etcdmain",
                "no member reported its version: "
                    + "\(hosts.flatMap(\.peerURLs).joined(separator: ", ")) did not answer. Check "
                    + "that they are running and reachable from here, and start this member again")
        }
        if let etcd = versions.values.compactMap({ $0?.server }).first(
            where: ClusterVersion.isOfEtcd3)
        {
            throw StartError(
                "etcdmain",
                "incomptible with current running cluster: it runs etcd \(etcd). "
                    + ClusterVersion.etcd3Refusal + ". Remove this member from the cluster again")
        }
        let found = hosts.map { host in
            let version = versions[host.id]??.cluster?.majorMinor ?? "unknown"
            return "\(host.name) (\(host.peerURLs.joined(separator: ", "))): \(version)"
        }
        throw StartError(
            notes: [
                ConfigurationNote(
                    .critical, "etcdmain", "incomptible with current running cluster"),
                ConfigurationNote(
                    .info, "etcdmain",
                    "The cluster's version, as its members report it: "
                        + "\(found.joined(separator: "; ")). This kvd joins clusters of version "
                        + "\(SemanticVersion.minimumCluster.majorMinor) to "
                        + "\(SemanticVersion.served.majorMinor). A cluster that was just formed "
                        + "sets its version within seconds: then start this member again."),
            ])
    }

    // MARK: The dir of an etcd 3

    /// Returns the release of the etcds that run, or nil if none does. Refuses to take a dir over
    /// beside one with which kvd shares no log, because etcd could not go on with the dir
    /// afterwards. Waits for such members to end.
    func runningEtcd3(among members: [Member]) throws(StartError) -> EtcdRelease? {
        NameWait().lookUp(members.peerHosts)
        let deadline = ContinuousClock.now + StartupReservation.patience
        var hasSaid = false
        while true {
            let versions = try? client.fetchVersions(of: members.compactMap(Peer.init)).wait()
            if let release = try Self.release(among: (versions ?? [:]).values) { return release }
            let running = members.compactMap { member -> String? in
                guard let version = versions?[member.id]??.server, ClusterVersion.isOfEtcd3(version)
                else { return nil }
                return "member \(member.id) at \(member.peerURLs.joined(separator: ", ")) runs "
                    + "etcd \(version)"
            }.joined(separator: ", and ")
            guard !running.isEmpty else { return nil }
            guard ContinuousClock.now < deadline else {
                let known = (versions ?? [:]).values.compactMap(\.self)
                let reason =
                    known.allSatisfy { EtcdRelease($0.server) != nil }
                    ? "Their cluster's version is too low for kvd, and rises when all members have "
                        + "run: start etcd here once"
                    : ClusterVersion.etcd3Refusal
                throw StartError(
                    "etcdmain",
                    "\(running). \(reason). The data dir is unchanged, so etcd can still use it")
            }
            if !hasSaid {
                let seconds = StartupReservation.patience.components.seconds
                log.notice("\(running). Waiting up to \(seconds) s for it to exit")
                hasSaid = true
            }
            for _ in 0..<10 { StartupReservation.rest() }
        }
    }

    // MARK: A new cluster

    /// Refuses to start a member of a new cluster whose log was lost, because it would break its
    /// promises. Members that do not answer may not have started yet, and are ignored.
    func checkNotBootstrapped(_ own: MemberID, _ members: [Member]) throws(StartError) {
        let others = members.filter { $0.id != own }
        NameWait().lookUp(others.peerHosts)
        let asked = others.compactMap(Peer.init).map { peer in
            client.fetchMembers(from: peer.urls, timeout: .seconds(1)).map { answer in
                answer.members.contains { $0.id == own && !$0.clientURLs.isEmpty }
            }
        }
        for answer in asked {
            if let isKnown = try? answer.wait(), isKnown { throw alreadyBootstrapped(own) }
        }
    }

    private func alreadyBootstrapped(_ own: MemberID) -> StartError {
        StartError(
            notes: [
                ConfigurationNote(
                    .critical, "etcdmain", "member \(own) has already been bootstrapped"),
                ConfigurationNote(
                    .info, "etcdmain",
                    "The cluster is running, and this member has run in it before, but there is no "
                        + "log in its data dir. If --data-dir has changed, correct it. If its "
                        + "data is lost, so are its votes and acknowledged entries: remove it "
                        + "(DELETE /v2/members/\(own)), add it again (POST /v2/members), and "
                        + "start it with --initial-cluster-state existing."),
            ])
    }
}

/// Passes answers from an event loop to a thread that waits for them, in the order of their
/// arrival.
private final class Answers<Value: Sendable>: Sendable {
    typealias Answer = (place: Int, answer: Result<Value, any Error>)

    private let waiting = Mutex<[Answer]>([])
    private let count = DispatchSemaphore(value: 0)

    func add(_ place: Int, _ answer: Result<Value, any Error>) {
        waiting.withLock { $0.append((place, answer)) }
        count.signal()
    }

    /// Blocks until there is an answer. Each answer can be taken once.
    func next() -> Answer {
        count.wait()
        return waiting.withLock { $0.removeFirst() }
    }
}

internal import Addresses
internal import Cluster
internal import Logging
internal import LogOutput
internal import NIOCore
internal import NIOPosix
internal import RaftModel
internal import StorageIO
internal import PeerTransport

/// Asks the cluster for its members, periodically and after an endpoint has failed.
///
/// Asks the peer URLs learned from the cluster, then the configured seeds. The seeds are never
/// dropped, so a proxy finds its cluster even after all members were replaced, as long as one seed
/// still works. Sends one request at a time, at most one per second.
final class EndpointRefresh {
    /// The URLs in a list of members.
    struct Found {
        var endpoints: [EndpointURL]
        var peers: [EndpointURL]
    }

    private let seeds: [EndpointURL]
    private var learnt: [EndpointURL]
    private let interval: TimeAmount
    private let client: PeerClient
    private let eventLoop: any EventLoop
    private let directory: ProxyDirectory<PosixStorage>?
    /// Receives the client URLs.
    private let onEndpoints: ([EndpointURL]) -> Void
    private let hasEndpoints: () -> Bool
    private let log = Logger(label: Proxy.mainLabel)

    private var cluster: ClusterID?
    private var isAsking = false
    /// An endpoint failed during a request, so the answer may be outdated.
    private var mustAskAgain = false
    private var isStopped = false
    private var lastRequest: NIODeadline?
    private var timer: Scheduled<Void>?
    private var isSaving = false
    /// The peer URLs in the file.
    private var saved: [EndpointURL]
    /// Why the last request failed, or nil.
    private(set) var problem: String?

    private static let pause = TimeAmount.seconds(1)
    private static let timeout = TimeAmount.seconds(2)

    init(
        _ configuration: ProxyConfiguration, learnt: [EndpointURL],
        directory: ProxyDirectory<PosixStorage>?, eventLoop: any EventLoop,
        hasEndpoints: @escaping () -> Bool, onEndpoints: @escaping ([EndpointURL]) -> Void
    ) {
        seeds = configuration.seeds
        self.learnt = learnt
        saved = learnt
        // An interval of 0 would keep the loop busy.
        interval = max(TimeAmount(configuration.refreshInterval), .milliseconds(100))
        client = PeerClient(eventLoop: eventLoop, security: configuration.security)
        self.eventLoop = eventLoop
        self.directory = directory
        (self.hasEndpoints, self.onEndpoints) = (hasEndpoints, onEndpoints)
    }

    /// The peer URLs to ask, in order.
    private var candidates: [EndpointURL] { learnt + seeds.filter { !learnt.contains($0) } }

    func start() { ask() }

    func stop() {
        isStopped = true
        timer?.cancel()
    }

    /// Asks soon, because a failed endpoint may mean that the members have changed.
    func refreshSoon() {
        guard !isStopped else { return }
        guard !isAsking else {
            mustAskAgain = true
            return
        }
        let earliest = lastRequest.map { $0 + Self.pause } ?? .now()
        schedule(after: max(earliest - NIODeadline.now(), .zero))
    }

    private func schedule(after time: TimeAmount) {
        timer?.cancel()
        timer = eventLoop.assumeIsolated().scheduleTask(in: time) { [weak self] in
            guard let self else { return }
            ask()
        }
    }

    private func ask() {
        guard !isAsking, !isStopped else { return }
        (isAsking, mustAskAgain) = (true, false)
        lastRequest = .now()
        let urls = candidates
        client.fetchMembers(from: urls, timeout: Self.timeout).assumeIsolated().whenComplete {
            [weak self] result in
            guard let self, !self.isStopped else { return }
            self.isAsking = false
            switch result {
            case .success(let answer): self.handleMembers(answer.cluster, answer.members)
            case .failure(let error): self.failed("\(error)")
            }
            let isSettled = self.hasEndpoints() && !self.mustAskAgain
            self.schedule(after: isSettled ? self.interval : Self.pause)
        }
    }

    private func failed(_ problem: String) {
        self.problem = problem
        log.warning("proxy: \(problem)")
    }

    private func handleMembers(_ id: ClusterID, _ members: [Member]) {
        problem = nil
        if let cluster, cluster != id {
            log.warning(
                """
                proxy: the members belong to cluster \(id), not to \(cluster) as before. Check \
                that all configured peer URLs are of one cluster
                """
            )
        }
        cluster = id
        let found = Self.read(members)
        onEndpoints(found.endpoints)
        remember(found.peers)
    }

    /// Extracts valid URLs. Invalid ones are ignored, because the member itself reports them.
    static func read(_ members: [Member]) -> Found {
        func urls(_ texts: [String]) -> [EndpointURL] {
            var seen: Set<EndpointURL> = []
            return texts.compactMap { try? EndpointURL($0) }
                .filter { !$0.host.isEmpty && seen.insert($0).inserted }
        }
        return Found(
            endpoints: urls(members.flatMap(\.clientURLs)),
            peers: urls(members.flatMap(\.peerURLs)).sorted())
    }

    private func remember(_ peers: [EndpointURL]) {
        guard !peers.isEmpty else { return }
        defer { save() }
        guard peers != learnt.sorted() else { return }
        if learnt.isEmpty {
            log.notice("proxy: peer urls of the cluster are \(Self.list(peers))")
        } else {
            log.notice(
                """
                proxy: updated peer urls in cluster file from \(Self.list(learnt)) to \
                \(Self.list(peers))
                """
            )
        }
        learnt = peers
    }

    /// Saves the peer URLs. Saves run one at a time, so that an older list cannot replace a newer
    /// one.
    private func save() {
        guard let directory, !isSaving, learnt != saved else { return }
        let peers = learnt
        isSaving = true
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) { try directory.save(peers) }
            .assumeIsolated().whenComplete { [weak self] result in
                guard let self else { return }
                self.isSaving = false
                switch result {
                case .success:
                    self.saved = peers
                    self.save()
                case .failure(let error):
                    // The next answer triggers another attempt.
                    self.log.warning("proxy: error on writing urls: \(error)")
                }
            }
    }

    private static func list(_ urls: [EndpointURL]) -> String {
        "[\(urls.map(\.description).joined(separator: " "))]"
    }
}

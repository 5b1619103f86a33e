internal import Addresses
internal import Cluster
internal import Logging
internal import LogOutput
internal import NIOCore
internal import RaftModel
internal import Sockets

/// The streams, POSTs and probes between this member and one other.
///
/// The way of a message depends on its kind (`reference/peer-protocol.md` §5):
///
///     snapshot    POST
///     append      msgapp stream, else message stream, else POST
///     any other   message stream, else POST
///
/// A message that finds a full queue is dropped. Raft learns that the peer is unreachable, and
/// sends it again. Kinds and contexts that etcd 2.x does not know are sent only to a peer that is
/// known to be a kvd, or in a cluster of etcd 3.
final class PeerLink {
    let id: MemberID
    /// False for a sender that this member's log does not know. It gets POSTs only.
    let isMember: Bool
    unowned let transport: PeerTransport
    var urls: URLPicker
    var statistics = PeerStatistics()
    var sentMessages = SentMessages()
    /// nil until the peer's first answer or request.
    var features: PeerFeatures?
    var version: SemanticVersion?
    /// Whether `features` were received since a connection was last lost. An etcd may have been
    /// started on the same data meanwhile.
    var isIdentified = false
    /// Whether the peer has answered the last dial, but needs posts to learn of this member.
    var isBehind = false

    private(set) var appendStream: ServedStream?
    private(set) var messageStream: ServedStream?
    private(set) lazy var appendDialer = StreamDialer(.append, self)
    private(set) lazy var messageDialer = StreamDialer(.message, self)
    private lazy var posts = PostSender(self)
    private(set) lazy var calls = CallPool(self)
    private var hasDropped = false
    var nextProbeAt: NIODeadline
    private(set) var isStopped = false

    var configuration: TransportConfiguration { transport.configuration }
    var eventLoop: any EventLoop { transport.eventLoop }
    var dialer: Dialer { transport.dialer }

    init(_ peer: Peer, isMember: Bool, _ transport: PeerTransport) {
        id = peer.id
        self.isMember = isMember
        self.transport = transport
        urls = URLPicker(peer.urls)
        nextProbeAt = .now() + transport.configuration.timing.probeInterval
    }

    func start() {
        guard isMember else { return }
        transport.logger.info("starting to connect to peer \(id) at \(urls.current)")
        appendDialer.start()
        messageDialer.start()
    }

    func stop() {
        isStopped = true
        appendDialer.stop()
        messageDialer.stop()
        calls.stop()
        for message in posts.stop() where message.kind == .snapshot { finishSnapshot(false) }
        appendStream?.end()
        messageStream?.end()
        (appendStream, messageStream) = (nil, nil)
        if isMember { transport.logger.info("disconnected from peer \(id)") }
    }

    /// Takes the peer's new URLs. Open connections stay, as the peer may not have moved yet.
    func update(_ new: [EndpointURL]) {
        if urls.replace(with: new, isWorking: statistics.isActive) { return move() }
        guard urls.current == urls.former else { return }
        let text = new.map(\.description).joined(separator: " ")
        transport.logger.info(
            "peer \(id) moves to \(text); using \(urls.current) until it answers there")
        nextProbeAt = .now()
    }

    /// Dials the peer again, at its current URL.
    func move() {
        transport.logger.info("peer \(id) is now at \(urls.current)")
        appendDialer.redial()
        messageDialer.redial()
    }

    func disconnect() {
        for stream in [appendStream, messageStream].compactMap(\.self) {
            detach(stream)
            stream.end()
        }
        // The caller may be within a handler of these connections.
        eventLoop.assumeIsolated().execute { [weak self] in
            self?.appendDialer.redial()
            self?.messageDialer.redial()
        }
    }

    /// The peer judges the headers of a POST, and ignores a message of a local kind.
    func tellClaim() {
        // Otherwise the next connection tells the claim.
        guard isIdentified else { return }
        post(Message(.beat, to: id, from: configuration.member))
    }

    // MARK: Sending

    /// Sends `message`. On a stream it leaves with the next `flush`.
    func add(_ message: Message) {
        var message = message
        if !isKvd, !transport.isBesideEtcd3 {
            guard !message.kind.isKvds else { return }
            message.context = []
        }
        switch message.kind {
        case .snapshot: post(message)
        case .append: add(message, to: appendStream ?? messageStream)
        default: add(message, to: messageStream)
        }
    }

    /// Whether the peer is a kvd at present. An etcd 2.x would follow any message of a higher term,
    /// and treat its sender as the leader.
    private var isKvd: Bool {
        messageStream?.isKvds ?? (isIdentified && features?.isEmpty == false)
    }

    private func add(_ message: Message, to stream: ServedStream?) {
        guard let stream else { return post(message) }
        guard stream.hasRoom else { return drop(message, by: stream.kind.way) }
        stream.add(message)
        statistics.sentMessageCount += 1
    }

    private func post(_ message: Message) {
        guard isIdentified || isBehind || !isMember || !transport.mustIdentify(id) else {
            if message.kind == .snapshot { finishSnapshot(false) }
            return reportUnreachable()
        }
        guard posts.send(message) else { return drop(message, by: .post) }
        statistics.sentMessageCount += 1
    }

    private func drop(_ message: Message, by way: SentMessages.Way) {
        statistics.droppedMessageCount += 1
        sentMessages.failed(MessageKinds(message.kind), by: way)
        hasDropped = true
        if message.kind == .snapshot { finishSnapshot(false) }
    }

    func flush() {
        var bytes = appendStream?.flush() ?? 0
        bytes += messageStream?.flush() ?? 0
        statistics.sentBytes += UInt64(bytes)
        guard hasDropped else { return }
        hasDropped = false
        transport.logger.warning("dropped messages to peer \(id): its queue is full")
        reportUnreachable()
    }

    var currentURL: EndpointURL { urls.current }

    func reportUnreachable() {
        let id = id
        transport.notify { $0.unreachable(id) }
    }

    func finishSnapshot(_ succeeded: Bool) {
        let id = id
        transport.notify { $0.snapshotFinished(id, succeeded: succeeded) }
    }

    // MARK: Served streams

    func attach(_ stream: ServedStream) {
        let old = stream.kind == .append ? appendStream : messageStream
        // Replaced first, so that the end of the old stream is not reported as a loss.
        switch stream.kind {
        case .append: appendStream = stream
        case .message: messageStream = stream
        }
        stream.link = self
        if let old {
            old.end()
            reportUnreachable()
        }
        transport.logger.debug("serving peer \(id) its \(stream.kind.rawValue) stream")
        peerIsAlive()
    }

    func detach(_ stream: ServedStream) {
        switch stream.kind {
        case .append where appendStream === stream: appendStream = nil
        case .message where messageStream === stream: messageStream = nil
        default: return
        }
        transport.logger.debug("peer \(id) left its \(stream.kind.rawValue) stream")
        isIdentified = false
        // The messages in flight are probably lost.
        reportUnreachable()
    }

    // MARK: Time

    func tick(now: NIODeadline) {
        let timing = configuration.timing
        for stream in [appendStream, messageStream].compactMap({ $0 }) {
            let isAlive = stream.tick(
                now: now, linkHeartbeat: timing.linkHeartbeat, silenceMax: timing.silenceMax)
            if !isAlive { stream.abort() }
        }
        posts.tick(now: now)
        calls.tick(now: now)
        guard isMember else { return }
        appendDialer.tick(now: now, silenceMax: timing.silenceMax)
        messageDialer.tick(now: now, silenceMax: timing.silenceMax)
        if now >= nextProbeAt {
            nextProbeAt = now + timing.probeInterval
            probe()
            probeNewURL()
        }
    }
}

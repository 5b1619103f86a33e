package import Addresses
package import Cluster
package import Logging
internal import LogOutput
package import NIOCore
internal import NIOHTTP1
package import RaftModel
package import Sockets
internal import TextFormats

/// Carries messages between members, by HTTP/1.1 on the peer URLs as etcd 2.3 does.
///
/// Each member has one `PeerTransport`. It runs on one event loop, so nothing here takes a lock,
/// and no message changes threads.
///
///     engine ── send(messages) ──▶ PeerTransport ──▶ PeerLink (one for each peer)
///                                                      ├─ ServedStream   peer dialled: msgapp
///                                                      ├─ ServedStream   peer dialled: message
///                                                      └─ PostSender     POST /raft
///
///     PeerServerHandler   accepted connections: POST, streams, probing, members, version
///     StreamDialer        dialled connections: a peer's msgapp and message streams to this member
///              └──────────▶ delegate.received(messages, from:) ──▶ engine
///
/// The *receiver* of a stream dials it, by `GET /raft/stream/KIND/SELF`. The body of the answer
/// carries the other member's messages. `PeerLink` chooses the way of each message; `AppendStream`
/// and `MessageStream` have the frames.
///
/// The protocols are state machines, values that take events and return actions:
/// `PeerServerConnection`, `StreamDial`, `StreamAnswer`, `PostPipeline` and the decoders. The
/// handlers carry the actions out.
///
/// Sources: `reference/peer-protocol.md`; captures with notes in `Fixtures/peer`.
///
/// All methods are called on its event loop, which also has all of its sockets. The owner calls
/// `listen`, then `update` when members change and `send` once a turn, and must call `stop` before
/// it releases the transport.
package final class PeerTransport {
    /// The label of all log lines of this target, as etcd's.
    package static let logLabel = "rafthttp"

    package private(set) var configuration: TransportConfiguration
    package let eventLoop: any EventLoop
    private(set) weak var delegate: (any PeerTransportDelegate)?

    let logger: Logger
    let dialer: Dialer
    package let client: PeerClient
    private(set) var rules: PeerServerConnection.Rules
    private(set) var fixedHeaders: HTTPHeaders

    /// Sorted by id. A linear search is faster than hashing for so few.
    private var links: [PeerLink] = []
    /// Senders that this member's log does not know. They get POSTs only.
    private var remotes: [PeerLink] = []
    let unknownSenders = UnknownSenders()
    private var connections: [ObjectIdentifier: PeerServerHandler] = [:]
    /// The connection that may send a POST with a long body.
    private weak var longPost: PeerServerHandler?
    private var listeners: [Listener] = []
    private var snapshotSenders: [SnapshotSender] = []
    /// Members that are sending snapshots.
    var receivingFrom: [MemberID] = []
    private var isStopped = false
    private var hasReportedRemoval = false

    package init(
        _ configuration: TransportConfiguration, eventLoop: any EventLoop,
        delegate: any PeerTransportDelegate, logger: Logger = Logger(label: PeerTransport.logLabel)
    ) {
        eventLoop.preconditionInEventLoop()
        self.configuration = configuration
        self.eventLoop = eventLoop
        self.delegate = delegate
        self.logger = logger
        dialer = Dialer(
            eventLoop: eventLoop, security: configuration.tls,
            silenceMax: configuration.timing.silenceMax)
        client = PeerClient(
            eventLoop: eventLoop, security: configuration.tls,
            answerBytesMax: configuration.bounds.answerBytesMax)
        fixedHeaders = configuration.requestHeaders
        rules = PeerServerConnection.Rules(
            local: configuration.member, cluster: configuration.cluster,
            compatibility: configuration.compatibility, features: configuration.features,
            bodyBytesMax: configuration.bounds.postBytesMax,
            promptBodyBytesMax: configuration.bounds.promptPostBytesMax)
        scheduleTick()
    }

    /// Changes when this member begins or ends to share its log with etcd 3. Open streams stay.
    package var compatibility: PeerCompatibility {
        get { configuration.compatibility }
        set {
            guard newValue != compatibility else { return }
            (configuration.compatibility, rules.compatibility) = (newValue, newValue)
            configuration.features.remove(.exactRules)
            if newValue.hasExactRules { configuration.features.insert(.exactRules) }
            rules.features = configuration.features
            fixedHeaders = configuration.requestHeaders
        }
    }

    var isBesideEtcd3: Bool { rules.isBesideEtcd3 }

    /// Calls `then` with nil if no response comes within some seconds.
    package func send(
        _ call: EtcdCall, to peer: MemberID, then: @escaping (EtcdCall.Response?) -> Void
    ) {
        guard let link = link(of: peer) else { return then(nil) }
        link.calls.send(call, then: then)
    }

    /// Binds a peer URL and serves on it. Fails with a `ListenerError`.
    package func listen(on url: EndpointURL) -> EventLoopFuture<Listener> {
        eventLoop.preconditionInEventLoop()
        precondition(!isStopped, "a stopped transport does not listen")
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        let listener = Listener.bind(
            url, on: eventLoop, secure: configuration.tls.prepareServer
        ) { channel in
            try PeerServerHandler.install(on: channel, bound.value, isSecure: url.scheme == .https)
        }
        listener.assumeIsolated().whenSuccess { listener in
            if self.isStopped { _ = listener.close() }
            self.listeners.append(listener)
        }
        return listener
    }

    /// Takes over a bound port. Returns the setup of its connections.
    package func adopt(_ listener: Listener) throws(ListenerError) -> Listener.Setup {
        eventLoop.preconditionInEventLoop()
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        let setup = try listener.connectionSetup(secure: configuration.tls.prepareServer) {
            try PeerServerHandler.install(
                on: $0, bound.value, isSecure: listener.url.scheme == .https)
        }
        listeners.append(listener)
        return setup
    }

    /// Sets the other members and their URLs. Ignores this member itself.
    package func update(peers: [Peer]) {
        eventLoop.preconditionInEventLoop()
        guard !isStopped else { return }
        let others = peers.filter { $0.id != configuration.member }.sorted { $0.id < $1.id }
        let old = links
        links = others.map { peer in
            guard let link = old.first(where: { $0.id == peer.id }) else {
                return PeerLink(peer, isMember: true, self)
            }
            link.update(peer.urls)
            return link
        }
        for link in old where !links.contains(where: { $0 === link }) { link.stop() }
        unknownSenders.joined(links.map(\.id))
        for remote in remotes where self[member: remote.id] != nil { remote.stop() }
        remotes.removeAll(where: \.isStopped)
        for link in links where !old.contains(where: { $0 === link }) { link.start() }
    }

    /// Closes the streams of a peer. Both ends dial again.
    package func disconnect(_ peer: MemberID) { self[member: peer]?.disconnect() }

    /// Gives a peer this member's present claim, and leaves the streams open.
    package func tellClaim(to peer: MemberID) { self[member: peer]?.tellClaim() }

    /// Sets the members of the running cluster that this member joins with an empty log.
    ///
    /// Their messages are accepted, and answered by POST, until the log names them. One of them may
    /// lead while the log has only reached earlier members.
    package func join(_ hosts: [Peer]) {
        addRemotes(hosts)
        for host in hosts where host.id != configuration.member {
            unknownSenders.confirm(host.id)
        }
    }

    /// Adds senders that this member's log does not know, to answer them by POST. Above the limit,
    /// the oldest is dropped.
    func addRemotes(_ peers: [Peer]) {
        eventLoop.preconditionInEventLoop()
        guard !isStopped else { return }
        for peer in peers where peer.id != configuration.member && self[member: peer.id] == nil {
            if let known = remotes.first(where: { $0.id == peer.id }) {
                known.update(peer.urls)
                continue
            }
            if remotes.count >= configuration.bounds.remotesMax { remotes.removeFirst().stop() }
            remotes.append(PeerLink(peer, isMember: false, self))
        }
    }

    /// The URLs of each other member.
    var memberURLs: [[EndpointURL]] { links.map(\.urls.all) }

    /// Whether the log names no member yet, as this one is joining.
    var knowsNoMember: Bool { links.isEmpty && delegate?.members.isEmpty ?? true }

    /// Sends messages, with one write for each stream. Ignores local kinds.
    ///
    /// Never fails: a message that cannot be sent is dropped, and the delegate is notified later.
    package func send(_ messages: [Message]) {
        eventLoop.preconditionInEventLoop()
        guard !isStopped else { return }
        for message in messages where !message.kind.isLocal {
            if let link = link(of: message.to) {
                link.add(message)
            } else if message.kind == .snapshot {
                notify { $0.snapshotFinished(message.to, succeeded: false) }
            }
        }
        for link in links { link.flush() }
        for remote in remotes { remote.flush() }
    }

    /// Sends a snapshot's message and its file. The result goes to `snapshotFinished`. A message
    /// with data is for an etcd 3, and the file is its database.
    package func sendSnapshot(_ message: Message, source: any SnapshotSource) {
        eventLoop.preconditionInEventLoop()
        precondition(message.kind == .snapshot)
        guard !isStopped, let link = link(of: message.to) else {
            return notify { $0.snapshotFinished(message.to, succeeded: false) }
        }
        let sender = SnapshotSender(self, message, source, to: link.currentURL)
        snapshotSenders.append(sender)
        sender.start()
    }

    var isAloneOnLoopback: Bool {
        guard let members = delegate?.members, members.map(\.id) == [configuration.member] else {
            return false
        }
        return members[0].peerURLs.allSatisfy { (try? EndpointURL($0))?.isLoopbackHost == true }
    }

    /// Whether another snapshot can be received. Two from the same member would share a file.
    func hasRoomForSnapshot(from peer: MemberID) -> Bool {
        receivingFrom.count < SnapshotTransfer.receptionsMax && !receivingFrom.contains(peer)
    }

    func sink(for message: Message, _ part: SnapshotPart) -> SnapshotSinkVerdict {
        guard !isStopped, let delegate else { return .refuse(reason: "the member is stopping") }
        return delegate.snapshotSink(for: message, from: message.from, part)
    }

    /// Closes listeners and connections. Nothing is sent or reported after this.
    package func stop() -> EventLoopFuture<Void> {
        eventLoop.preconditionInEventLoop()
        isStopped = true
        let closing = listeners.map { $0.close() }
        listeners = []
        for link in links + remotes { link.stop() }
        for sender in snapshotSenders { sender.stop() }
        snapshotSenders = []
        (links, remotes) = ([], [])
        for connection in Array(connections.values) { connection.stop() }
        return EventLoopFuture.whenAllComplete(closing, on: eventLoop).map { _ in }
    }

    /// nil if `peer` is no member.
    package func statistics(of peer: MemberID) -> PeerStatistics? {
        eventLoop.preconditionInEventLoop()
        return self[member: peer]?.statistics
    }

    /// nil if `peer` is no member.
    package func sentMessages(to peer: MemberID) -> SentMessages? {
        eventLoop.preconditionInEventLoop()
        return self[member: peer]?.sentMessages
    }

    // MARK: For links and connections

    subscript(member id: MemberID) -> PeerLink? { links.first { $0.id == id } }

    private func link(of id: MemberID) -> PeerLink? {
        self[member: id] ?? remotes.first { $0.id == id }
    }

    /// Calls the delegate in a later turn of the loop.
    func notify(_ body: @escaping (any PeerTransportDelegate) -> Void) {
        eventLoop.assumeIsolated().execute { [self] in
            guard !isStopped, let delegate else { return }
            body(delegate)
        }
    }

    /// Calls the delegate at once, as it must know a peer's features before the next message.
    func learnt(_ features: PeerFeatures, _ version: SemanticVersion?, of peer: MemberID) {
        guard !isStopped else { return }
        delegate?.learnt(features, version: version, of: peer)
    }

    /// Passes valid messages to the delegate.
    func deliver(_ messages: [Message], from peer: MemberID) {
        guard !isStopped, let delegate else { return }
        let local = configuration.member
        var accepted = messages
        let isClean = messages.allSatisfy {
            MessageCheck.check($0, local: local, peer: peer) == .deliver
        }
        if !isClean {
            if isBesideEtcd3 {
                accepted = messages.compactMap { MessageCheck.passedOn($0, by: peer) }
            }
            accepted.removeAll { message in
                let result = MessageCheck.check(message, local: local, peer: peer)
                if case .refuse(let fault) = result {
                    logger.error(
                        "dropped a message of \(message.kind) from peer \(peer): \(fault)")
                }
                return result != .deliver
            }
            guard !accepted.isEmpty else { return }
        }
        link(of: peer)?.statistics.receivedMessageCount += UInt64(accepted.count)
        delegate.received(accepted, from: peer)
    }

    /// A peer answered 410.
    func removed(by peer: MemberID) {
        logger.error("peer \(peer) says that this member was removed from the cluster")
        guard !hasReportedRemoval else { return }
        hasReportedRemoval = true
        notify { $0.removedFromCluster() }
    }

    private func scheduleTick() {
        let timing = configuration.timing
        let shortest = min(timing.linkHeartbeat, timing.silenceMax, timing.probeInterval)
        _ = eventLoop.assumeIsolated().scheduleTask(in: shortest / 4) { [self] in
            guard !isStopped else { return }
            let now = NIODeadline.now()
            for link in links + remotes { link.tick(now: now) }
            for sender in snapshotSenders { sender.tick(now: now) }
            // An open file keeps its space after it is purged.
            snapshotSenders.removeAll(where: \.isOver)
            for connection in Array(connections.values) {
                connection.tick(now: now, timing)
            }
            scheduleTick()
        }
    }
}

/// Requests of accepted connections.
extension PeerTransport {
    func accepted(_ connection: PeerServerHandler) {
        guard !isStopped else { return connection.close() }
        connections[ObjectIdentifier(connection)] = connection
        guard connections.count > configuration.bounds.connectionsMax else { return }
        // Streams are never closed here: only members have them, two each.
        let idle = connections.values.lazy.filter { $0.isEvictable && $0 !== connection }
        guard let oldest = idle.min(by: { $0.lastReadAt < $1.lastReadAt }) else { return }
        // Removed at once, as its handler is removed only after further connections were accepted.
        connections[ObjectIdentifier(oldest)] = nil
        oldest.close()
    }

    func closed(_ connection: PeerServerHandler) {
        connections[ObjectIdentifier(connection)] = nil
        if longPost === connection { longPost = nil }
    }

    /// Whether `connection` may send a long body. One connection can at a time.
    func admitsLongPost(on connection: PeerServerHandler) -> Bool {
        if longPost == nil { longPost = connection }
        return longPost === connection
    }

    func endedLongPost(on connection: PeerServerHandler) {
        if longPost === connection { longPost = nil }
    }

    /// A member counts as unknown until `update` has named it, as it has no link before.
    func standing(of member: MemberID) -> PeerStanding {
        guard delegate?.standing(of: member) != .removed else { return .removed }
        return self[member: member] == nil ? .unknown : .member
    }

    func opened(_ stream: ServedStream, by caller: PeerCaller) {
        guard let link = self[member: stream.peer] else { return stream.end() }
        link.learn(caller.features, caller.version)
        link.attach(stream)
    }

    func ended(_ stream: ServedStream) { self[member: stream.peer]?.detach(stream) }

    /// Takes the features of a sender whose messages are accepted.
    ///
    /// The sender may lead in an earlier term. It gets an answer of this member's term only if it
    /// is known as a kvd.
    func learn(from caller: PeerCaller) {
        guard let id = caller.member, let link = link(of: id),
            link.isMember || unknownSenders.isConfirmed(id)
        else { return }
        link.learn(caller.features, caller.version)
        link.peerIsAlive()
    }

    /// Prepares to send POSTs to an unknown caller. It is a new member if this one's log is behind.
    func refusedStream(to caller: PeerCaller) {
        guard let id = caller.member, delegate?.standing(of: id) != .member else { return }
        // The id is metadata, so that made-up ids are logged as repetitions of one line.
        logger.warning(
            "a member that is unknown here asked for a stream; refused it",
            metadata: ["member": "\(id)"])
        guard !caller.urls.isEmpty else { return }
        addRemotes([Peer(id: id, urls: caller.urls)])
    }

    /// A client started a TLS handshake on a port without TLS.
    func receivedTLS(from address: SocketAddress?) {
        let peer = address?.ipAddress?.withoutIPv4Mapping ?? "?"
        logger.warning(
            """
            a peer at \(peer) speaks TLS to a port without it: its URL for this \
            member has to be http://, or --listen-peer-urls https:// with --peer-cert-file and \
            --peer-key-file
            """)
    }

    /// Logged at debug level only, as port scanners cause it, too.
    func receivedInvalidHTTP(from address: SocketAddress?, _ error: any Error) {
        let peer = address?.ipAddress?.withoutIPv4Mapping ?? "?"
        logger.debug(
            "what \(peer) sent to the peer port is not HTTP: \(error)")
    }

    /// - Parameter wantsStatus: the peer is a kvd and gets this member's status in a further line.
    func fillProbe(
        _ answer: PeerServerConnection.Answer, wantsStatus: Bool
    ) -> PeerServerConnection.Answer {
        let text = "{\"OK\":true,\"Now\":\"\(CivilTime.now.rfc3339)\"}\n"
        let status = wantsStatus ? delegate?.status ?? [] : []
        return fill(answer, "text/plain; charset=utf-8", Array(text.utf8) + status)
    }

    func serve(
        _ call: EtcdCall, _ answer: PeerServerConnection.Answer,
        then: @escaping (PeerServerConnection.Answer) -> Void
    ) {
        delegate?.answer(call) { [cluster = configuration.cluster] response in
            var filled = answer
            filled.response = PeerResponse(
                HTTPResponseStatus(statusCode: response.status),
                headers: [(PeerHeader.cluster, "\(cluster)")], body: response.body)
            then(filled)
        }
    }

    func fillTraffic(_ answer: PeerServerConnection.Answer) -> PeerServerConnection.Answer {
        fill(answer, "application/json", delegate?.traffic ?? [])
    }

    func fillMembers(_ answer: PeerServerConnection.Answer) -> PeerServerConnection.Answer {
        var filled = fill(
            answer, "application/json", MemberJSON.peerList(delegate?.members ?? []))
        filled.response.headers.append((PeerHeader.cluster, "\(configuration.cluster)"))
        if let mode = configuration.mode() {
            filled.response.headers.append((PeerHeader.mode, "\(mode)"))
        }
        return filled
    }

    func fillVersion(_ answer: PeerServerConnection.Answer) -> PeerServerConnection.Answer {
        let body = MemberVersions.json(
            server: configuration.compatibility.local, cluster: delegate?.clusterVersion)
        return fill(answer, "application/json", body)
    }

    func fillSnapshotOffset(
        _ answer: PeerServerConnection.Answer, _ identity: String
    ) -> PeerServerConnection.Answer {
        guard let delegate, !identity.isEmpty else { return fill(answer, offset: 0) }
        guard let offset = delegate.snapshotOffset(of: identity) else {
            var refusal = answer
            refusal.response = .error(
                .serviceUnavailable, "still processing a part of this snapshot; ask again later")
            return refusal
        }
        return fill(answer, offset: offset)
    }

    private func fill(
        _ answer: PeerServerConnection.Answer, offset: Int
    ) -> PeerServerConnection.Answer {
        fill(answer, "text/plain; charset=utf-8", Array("\(offset)\n".utf8))
    }

    private func fill(
        _ answer: PeerServerConnection.Answer, _ type: String, _ body: [UInt8]
    ) -> PeerServerConnection.Answer {
        var filled = answer
        filled.response.headers.append(("Content-Type", type))
        filled.response.body = body
        return filled
    }
}

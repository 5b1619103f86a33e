internal import Addresses
internal import Cluster
internal import Logging
internal import LogOutput
internal import NIOCore
internal import Platform
internal import RaftModel
internal import Sockets
internal import TextFormats

/// The state of a link's peer, from streams, POSTs and probes. Changes are logged.
extension PeerLink {
    // MARK: Dialled streams

    func opened(
        _ dialer: StreamDialer, _ features: PeerFeatures, _ version: SemanticVersion?,
        at url: EndpointURL
    ) {
        // Bitnami's start script waits for these words of etcd.
        transport.logger.info(
            "established TCP streaming connection with remote peer \(id) (\(dialer.kind.rawValue))")
        urls.worked(url)
        learn(features, version)
        setActive()
    }

    func failed(
        _ dialer: StreamDialer, _ fault: StreamDialError, at url: EndpointURL, wasOpen: Bool
    ) {
        urls.failed(url)
        (isIdentified, isBehind) = (false, false)
        let stream = "peer \(id)'s \(dialer.kind.rawValue) stream"
        switch fault {
        case .removed:
            transport.removed(by: id)
        case .notRecognised(let text, let features):
            isBehind = true
            // Only a known kvd gets pre-votes, and those make it ask the others about this member.
            if !features.isEmpty { learn(features) }
            transport.logger.warning(
                """
                peer \(id) at \(url) does not know this member, \(configuration.member) (\(text)); \
                trying again until it does
                """)
        // Only an etcd 3 asks for a higher version than kvd's.
        case .mismatch("incompatible version")
        where configuration.compatibility.acceptsEtcd3 && !transport.isBesideEtcd3:
            transport.logger.warning(
                "peer \(id) at \(url) runs etcd 3: waiting for its exact version")
        case .mismatch("incompatible version"):
            transport.logger.error(
                """
                peer \(id) at \(url) refuses this member: incompatible version. It runs etcd 3. \
                \(ClusterVersion.etcd3Refusal)
                """)
        case .mismatch(let text):
            // Bitnami's start script waits for etcd's JSON field, in whichever form the log is.
            transport.logger.error(
                """
                peer \(id) at \(url) refuses this member: \(text). This is member \
                \(configuration.member) of cluster \(configuration.cluster), version \
                \(configuration.compatibility.local): check what listens at that URL \
                {"error":"\(text)"}
                """, metadata: ["error": "\(text)"])
        // The delegate has logged why.
        case .otherHistory: break
        case .faulty:
            transport.logger.error("closed \(stream): \(fault)")
        default:
            let lost = wasOpen ? "lost" : "cannot read"
            transport.logger.warning("\(lost) \(stream) at \(url): \(fault)")
        }
        if !appendDialer.isOpen, !messageDialer.isOpen { setInactive() }
    }

    func received(_ messages: [Message], bytes: Int) {
        statistics.receivedBytes += UInt64(bytes)
        transport.deliver(messages, from: id)
    }

    // MARK: POSTs

    func posted(_ message: Message, _ features: PeerFeatures, after latency: TimeAmount) {
        sentMessages.left(MessageKinds(message.kind), by: .post, after: latency)
        statistics.sentBytes += UInt64(message.encodedSize)
        if message.kind == .snapshot { finishSnapshot(true) }
        learn(features)
        setActive()
    }

    func postFailed(_ messages: [Message], at url: EndpointURL, _ fault: StreamDialError) {
        guard !isStopped, !messages.isEmpty else { return }
        statistics.failedPostCount += UInt64(messages.count)
        for message in messages { sentMessages.failed(MessageKinds(message.kind), by: .post) }
        urls.failed(url)
        // The streams of a member report its loss.
        if !isMember { isIdentified = false }
        transport.logger.warning("cannot post to peer \(id) at \(url): \(fault)")
        for message in messages where message.kind == .snapshot { finishSnapshot(false) }
        reportUnreachable()
        if !appendDialer.isOpen, !messageDialer.isOpen { setInactive() }
    }

    // MARK: Features and liveness

    func learn(_ new: PeerFeatures, _ newVersion: SemanticVersion?) {
        isIdentified = true
        guard features != new || version != newVersion else { return }
        (features, version) = (new, newVersion)
        statistics.features = new
        // Reported for an etcd, too. It may be known as a kvd from before a restart.
        transport.learnt(new, version, of: id)
    }

    /// Takes features that came without a version.
    private func learn(_ new: PeerFeatures) { learn(new, features == new ? version : nil) }

    /// Ends the delay before the next dial, as the peer has just connected.
    func peerIsAlive() {
        guard isMember else { return }
        appendDialer.peerIsAlive()
        messageDialer.peerIsAlive()
    }

    private func setActive() {
        guard isMember, !statistics.isActive else { return }
        (statistics.isActive, statistics.wasActive) = (true, true)
        statistics.changedAt = NIODeadline.now().uptimeNanoseconds
        transport.logger.info("the connection with \(id) became active")
    }

    private func setInactive() {
        guard isMember, statistics.isActive else { return }
        statistics.isActive = false
        statistics.changedAt = NIODeadline.now().uptimeNanoseconds
        transport.logger.info("the connection with \(id) became inactive")
    }

    // MARK: Probing

    func probe() {
        let url = urls.current
        let isKvd = features?.isEmpty == false
        let path = isKvd ? "/raft/probing?status" : "/raft/probing"
        transport.client.get(path, from: url, timeout: configuration.timing.silenceMax)
            .assumeIsolated().whenComplete { [weak self] result in
                guard let self, !isStopped else { return }
                switch result {
                case .success(let answer): probed(answer)
                case .failure(let error): lostProbe("\(error)")
                }
            }
    }

    /// Moves to a new URL as soon as the peer answers there.
    func probeNewURL() {
        guard let url = urls.nextUntried() else { return }
        transport.client.get("/raft/probing", from: url, timeout: configuration.timing.silenceMax)
            .assumeIsolated().whenSuccess { [weak self] answer in
                guard let self, !isStopped, answer.status == 200, urls.use(url) else { return }
                move()
            }
    }

    private func probed(_ answer: HTTPCall.Response) {
        guard answer.status == 200, let json = try? JSONValue(parsingFirstOf: answer.body),
            json["OK"] == .bool(true), let text = try? json.string("Now"),
            let now = CivilTime.unixNanoseconds(rfc3339: text)
        else { return lostProbe("its answer to a probe has status \(answer.status)") }
        // The round trip begins after the dial, which can take seconds.
        let halfway = WallClock.unixNanoseconds - Int64(answer.roundTrip / .nanoseconds(2))
        let status = Array(answer.body.drop { $0 != UInt8(ascii: "\n") })
        let isValid = (try? JSONValue(parsing: status)) != nil
        statistics.status = isValid ? PeerStatus(json: status) : nil
        let difference = Duration.nanoseconds(now) - .nanoseconds(halfway)
        statistics.health.answered(roundTrip: answer.roundTrip, clockDifference: difference)
        let limit = Duration.nanoseconds(configuration.timing.clockDifferenceMax.nanoseconds)
        guard difference > limit || difference < .zero - limit else { return }
        transport.logger.warning(
            """
            the clock of peer \(id) differs from this machine's by more than \(limit): check that \
            both follow a time server
            """)
    }

    private func lostProbe(_ problem: String) {
        statistics.health.lost()
        transport.logger.warning("the connection to peer \(id) is unhealthy: \(problem)")
    }
}

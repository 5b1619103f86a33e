package import Addresses
package import Cluster
package import NIOCore
package import RaftModel
package import Sockets

/// Asks members for their versions and member lists.
///
/// Each request has a connection of its own. Can be used on any thread. The futures belong to the
/// given event loop.
package struct PeerClient: Sendable {
    private let eventLoop: any EventLoop
    private let http: HTTPCaller

    package init(
        eventLoop: any EventLoop, security: TransportSecurity = TransportSecurity(),
        answerBytesMax: Int = HTTPCaller.defaultResponseBytesMax
    ) {
        self.eventLoop = eventLoop
        http = HTTPCaller(
            eventLoop: eventLoop, security: security, responseBytesMax: answerBytesMax)
    }

    /// Succeeds with any response, whatever its status. Fails with an `HTTPCallError`.
    ///
    /// - Parameter timeout: for the connection, and again for the response.
    package func get(
        _ path: String, from url: EndpointURL, timeout: TimeAmount
    ) -> EventLoopFuture<HTTPCall.Response> {
        let limit = Duration.nanoseconds(timeout.nanoseconds)
        return http.send(HTTPCall(.get, path, connectTimeout: limit, answerTimeout: limit), to: url)
    }

    package func probe(_ url: EndpointURL, timeout: Duration) -> PortProbe {
        PortProbe(url, timeout: timeout, on: eventLoop)
    }

    /// Asks `urls` until `accept` returns a value for an answer: see `FirstAnswer`.
    private func getFirst<Value: Sendable>(
        _ path: String, from urls: [EndpointURL], timeout: TimeAmount,
        accept: @escaping @Sendable (HTTPCall.Response) throws -> Value
    ) -> EventLoopFuture<Value> {
        let promise = eventLoop.makePromise(of: Value.self)
        eventLoop.execute { [self] in
            FirstAnswer(of: urls, promise, on: eventLoop) { url in
                get(path, from: url, timeout: timeout).flatMapThrowing(accept)
            }.start()
        }
        return promise.futureResult
    }

    /// Sends a GET with a text as its body, before the transport runs.
    package func send(_ call: EtcdCall, to peer: Peer) -> EventLoopFuture<EtcdCall.Response> {
        let request = HTTPCall(
            .get, call.path, form: String(decoding: call.body, as: UTF8.self),
            connectTimeout: .seconds(1), answerTimeout: .seconds(10))
        let promise = eventLoop.makePromise(of: EtcdCall.Response.self)
        eventLoop.execute { [self] in
            FirstAnswer(of: peer.urls, promise, on: eventLoop) { url in
                http.send(request, to: url).map { EtcdCall.Response($0.status, $0.body) }
            }.start()
        }
        return promise.futureResult
    }

    /// Returns the body of a peer's answer, which an etcd and a kvd before 0.4 give with a 404.
    package func fetchTraffic(of peer: Peer, in cluster: ClusterID) -> EventLoopFuture<[UInt8]> {
        getFirst("/raft/traffic?\(cluster)", from: peer.urls, timeout: .seconds(1)) { $0.body }
    }

    /// Each peer's versions, from the first of its URLs that answers; nil if none does. Never
    /// fails.
    ///
    /// A 404 means etcd 2.0, which has no such path.
    package func fetchVersions(
        of peers: [Peer], timeout: TimeAmount = .seconds(1)
    ) -> EventLoopFuture<[MemberID: MemberVersions?]> {
        let answers = peers.map { peer -> EventLoopFuture<(MemberID, MemberVersions?)> in
            getFirst("/version", from: peer.urls, timeout: timeout) { answer in
                if answer.status == 404 { return MemberVersions.endpointMissing }
                guard answer.status == 200 else { throw Unexpected(status: answer.status) }
                return try MemberVersions(json: answer.body)
            }
            .map { (peer.id, $0) }
            .recover { _ in (peer.id, nil) }
        }
        return EventLoopFuture.whenAllSucceed(answers, on: eventLoop).map { pairs in
            var versions: [MemberID: MemberVersions?] = [:]
            for (id, answer) in pairs { versions.updateValue(answer, forKey: id) }
            return versions
        }
    }

    /// A running cluster's id and members, from the first of `urls` that answers.
    ///
    /// Fails with an `HTTPCallError` if none does. The first words of its text are etcd's.
    package func fetchMembers(
        from urls: [EndpointURL], timeout: TimeAmount = .seconds(10)
    ) -> EventLoopFuture<MemberListing> {
        getFirst("/members", from: urls, timeout: timeout) { answer in
            guard answer.status == 200, let cluster = answer.clusterID else {
                throw Unexpected(status: answer.status)
            }
            return MemberListing(
                cluster: cluster, members: try MemberJSON.members(fromPeerList: answer.body),
                mode: answer.header(PeerHeader.mode).flatMap { EtcdMode.Report($0) })
        }
        .flatMapErrorThrowing { error in
            throw HTTPCallError(
                url: nil,
                problem: "could not retrieve cluster information from the given urls "
                    + "(\(urls.map(\.description).joined(separator: ", "))); the last answer: "
                    + "\(error)")
        }
    }

    private struct Unexpected: Error, CustomStringConvertible {
        let status: Int
        var description: String { "status \(status), or no member list of a cluster" }
    }
}

extension HTTPCall.Response {
    /// The id of the responding member's cluster, or nil if the header is missing or invalid.
    var clusterID: ClusterID? { header(PeerHeader.cluster).flatMap { ClusterID(hex: $0) } }
}

/// One connection of a ``Watch``: lines of JSON, each an event.
struct EventStream {
    let endpoint: String
    /// The store's index when the stream began.
    let beginning: UInt64
    /// Whether the stream omits requested events up to `beginning`, as it does with etcd.
    let skipsHistory: Bool
    /// Whether a kvd has said that there is no requested event up to `beginning`.
    var hasNoPast: Bool { stream?.headers["X-Kvd-Has-Past"] == "false" }

    /// Nil if a proxy buffers whole responses. The watch then uses only long polls.
    private let stream: HTTPStream?
    private let client: KVClient
    private let isKvd: Bool
    private var lines = LineSplitter()
    private var eventCount = 0

    /// The limit is short, because a server sends the headers of a stream immediately.
    private static let beginningTimeMax = Duration.seconds(2)

    /// When more events than these wait for a client, etcd sends them and stops the stream, but
    /// leaves it open.
    private static let etcdQueueLength = 100
    /// The limit is short, because etcd's history must still have the events that were dropped.
    private static let suspectSilenceMax = Duration.milliseconds(500)

    var isHeldBack: Bool { stream == nil }

    /// A stopped stream looks like a quiet one, so the watch replaces it when it falls silent.
    private var mayHaveStopped: Bool { !isKvd && eventCount >= Self.etcdQueueLength }

    /// After this time without an event, the watch checks that its member is not frozen.
    private var silenceMax: Duration { min(client.configuration.answerTimeout, .seconds(3600)) * 3 }

    /// Opens a stream to the first member that answers.
    static func open(_ watch: KVClient.Watch, after: UInt64?) async throws(WatchInterruption)
        -> EventStream
    {
        var failures: [EndpointFailure] = []
        for endpoint in await watch.client.candidates() {
            do throws(WatchInterruption) {
                return try await EventStream(watch, endpoint, after: after)
            } catch {
                guard case .lost(.unreachable(let more)) = error else { throw error }
                watch.client.members.avoid(endpoint)
                failures += more
            }
        }
        throw .lost(.unreachable(failures))
    }

    private init(
        _ watch: KVClient.Watch, _ endpoint: String, after: UInt64?
    ) async throws(WatchInterruption) {
        let client = watch.client
        self.client = client
        isKvd = try await Self.isKvd(client, endpoint)
        // kvd's streams begin with the history.
        let isWhole = isKvd || after == nil
        let start = if let after { after } else { try await Self.index(watch, endpoint) }
        var request = Self.request(watch, after: isWhole ? after : nil)
        request.query.add("stream", "true")
        if isKvd, after != nil { request.query.add("hasPast", "true") }
        let stream: HTTPStream
        do throws(TransportError) {
            stream = try await client.transport.open(
                request.http(endpoint, client.configuration.credentials),
                headerTimeout: min(Self.beginningTimeMax, client.configuration.answerTimeout))
        } catch {
            guard error.kind == .timedOut else { throw Self.interruption(error, endpoint) }
            // Throws if the member does not answer at all.
            _ = try await Self.index(watch, endpoint)
            (self.endpoint, beginning, skipsHistory, self.stream) = (endpoint, start, true, nil)
            return
        }
        guard stream.status == 200 else {
            let answer =
                (try? await stream.answer(within: client.configuration.answerTimeout))
                ?? HTTPAnswer(status: stream.status, headers: stream.headers, body: [])
            throw WatchInterruption(client.refusal(answer))
        }
        guard let index = stream.headers["X-Etcd-Index"].flatMap({ UInt64($0) }) else {
            throw .refused(client.notEtcd())
        }
        (self.endpoint, beginning, skipsHistory) = (endpoint, index, !isWhole)
        self.stream = stream
    }

    /// Returns the store's index at a member. A read of a missing key also reports it.
    private static func index(
        _ watch: KVClient.Watch, _ endpoint: String
    ) async throws(WatchInterruption) -> UInt64 {
        let client = watch.client
        let key = watch.isRecursive ? watch.key + "/_kvclient" : watch.key
        do throws(TransportError) {
            let answer = try await client.transport.send(
                client.keys("GET", key).http(endpoint, client.configuration.credentials),
                headerTimeout: client.configuration.answerTimeout)
            // A missing index means that the read was refused. The watch will be refused too.
            return answer.headers["X-Etcd-Index"].flatMap { UInt64($0) } ?? 0
        } catch {
            throw interruption(error, endpoint)
        }
    }

    /// The next event; nil at the end of the stream.
    mutating func next() async throws(WatchInterruption) -> KeysResponse? {
        while true {
            while let line = lines.next() {
                // An empty line only shows that the connection is alive.
                guard !line.isEmpty else { continue }
                guard let change = Self.change(line) else {
                    throw .lost(.notEtcd(EndpointFailure(endpoint, "a broken event")))
                }
                eventCount += 1
                return change
            }
            do throws(TransportError) {
                guard let chunk = try await nextChunk() else { return nil }
                // A watch may outlive all the members that existed when it started.
                client.learnMembersIfDue()
                lines.append(chunk)
            } catch {
                throw Self.interruption(error, endpoint)
            }
        }
    }

    private func nextChunk() async throws(TransportError) -> [UInt8]? {
        if mayHaveStopped { return try await stream?.next(within: Self.suspectSilenceMax) }
        return try await stream?.next(
            within: silenceMax, orWhile: client.livenessCheck(of: endpoint))
    }

    /// Returns the first event after an index. Waits for it if the history has none.
    func poll(
        _ watch: KVClient.Watch, after: UInt64
    ) async throws(WatchInterruption) -> KeysResponse {
        client.learnMembersIfDue()
        let answer: HTTPAnswer
        do throws(TransportError) {
            answer = try await client.transport.open(
                Self.request(watch, after: after)
                    .http(endpoint, client.configuration.credentials),
                headerTimeout: isHeldBack ? nil : client.configuration.answerTimeout
            ).answer(within: silenceMax, orWhile: client.livenessCheck(of: endpoint))
        } catch {
            throw Self.interruption(error, endpoint)
        }
        guard answer.status == 200 else { throw WatchInterruption(client.refusal(answer)) }
        // A member that stops ends its watches without an event.
        guard let change = Self.change(answer.body) else {
            throw .lost(
                .unreachable([EndpointFailure(endpoint, "the watch ended without an event")]))
        }
        return change
    }

    private static func request(_ watch: KVClient.Watch, after: UInt64?) -> APIRequest {
        var request = watch.client.keys("GET", watch.key)
        request.query.add("wait", "true")
        if watch.isRecursive { request.query.add("recursive", "true") }
        if let after { request.query.add("waitIndex", min(after, .max - 1) + 1) }
        return request
    }

    /// Probes a route that only kvd has. The result is not cached, because the member at this
    /// address may be replaced.
    private static func isKvd(
        _ client: KVClient, _ endpoint: String
    ) async throws(WatchInterruption) -> Bool {
        do throws(TransportError) {
            let answer = try await client.transport.send(
                HTTPRequest("GET", endpoint + "/v2/status"),
                headerTimeout: client.configuration.answerTimeout)
            return answer.status == 200
        } catch {
            throw interruption(error, endpoint)
        }
    }

    static func change(_ line: [UInt8]) -> KeysResponse? {
        guard let body = KeysBody(line) else { return nil }
        return KeysResponse(
            action: body.action, node: body.node, previousNode: body.prevNode,
            storeIndex: body.node.modifiedIndex)
    }

    private static func interruption(
        _ error: TransportError, _ endpoint: String
    ) -> WatchInterruption {
        if error.kind == .cancelled { return .cancelled }
        return .lost(.unreachable([EndpointFailure(endpoint, error.description)]))
    }
}

internal import RouteServer
internal import StateMachine
internal import Monitoring
internal import ClientPort
internal import MemberEngine
internal import V2Store
internal import NIOCore
internal import NIOHTTP1

/// The request that holds a connection as a watch.
///
///     asked ──▶ open, live                     events come from the engine
///       ▲  └──▶ open, past ──▶ asked           a stream is told the past in parts
///       └──────────┘
struct Watch {
    enum Phase {
        /// The engine registers the watch, or searches for more of the past.
        case asked(WatchQuery)
        /// The stream wants more of the past when it has sent the last part.
        case past(WatchQuery)
        case live
    }

    let id: WatchID
    /// The request that the watch answers.
    let number: UInt32
    let path: [UInt8]
    let access: WatchAccess?
    /// nil for a long poll.
    let stream: EventStream?
    let isUnchunked: Bool
    var phase: Phase
    /// The head of the answer has been written.
    var isOpen = false

    var hasMorePast: Bool {
        if case .past = phase { true } else { false }
    }
}

extension V2Connection {
    func begin(
        _ query: WatchQuery, access: WatchAccess?, _ framing: AnswerFraming, _ number: UInt32
    ) {
        let key = Feed.Key(
            path: query.path, isRecursive: query.isRecursive, isUnchunked: framing.isUnchunked)
        guard let (id, stream) = server.events.addWatch(of: self, feed: query.isStream ? key : nil)
        else { return send(server.answer(to: WatchError.tooMany), number) }
        var query = query
        query.feed = stream?.feed.id
        watch = Watch(
            id: id, number: number, path: query.path, access: access, stream: stream,
            isUnchunked: framing.isUnchunked,
            phase: .asked(query))
        http.hasWatch = true
        // The query, the store and the check of access each keep the key.
        // Each name takes a node of the store's trie, and few watches share the deep ones.
        let deepCount = max(0, query.path.count { $0 == UInt8(ascii: "/") } - 8)
        http.hold(bytes: 3 * query.path.count + 128 * deepCount)
        register(query, id, number)
    }

    private func register(_ query: WatchQuery, _ id: WatchID, _ number: UInt32) {
        let ticket = http.ticket(number)
        if let reply = server.register(query, as: id, ticket: ticket) { _ = receive(reply) }
    }

    /// Receives the engine's reply to the watch. Returns false if the watch expects none.
    func receive(_ reply: WatchReply) -> Bool {
        guard let watch, case .asked(let query) = watch.phase else { return false }
        switch reply {
        case .failure(.store(let error)) where watch.isOpen:
            server.endWatch(of: self, error)
        case .failure(let fault): refuseWatch(server.answer(to: fault))
        case .success(let started) where lacksMemory(for: started, of: watch):
            refuseWatch(server.refusalForMemory())
        case .success(let started):
            if !watch.isOpen, !open(started, watch, query) { return true }
            self.watch?.phase = Self.phase(after: started.start, query)
            if let stream = watch.stream {
                let next = max(query.sinceIndex, started.storeIndex + 1)
                server.events.start(
                    stream, past: started.start.events,
                    liveIndex: started.start.nextIndex == nil ? next : nil)
            } else if let event = started.start.events.first {
                answer(watch, with: event)
            }
        }
        return true
    }

    private static func phase(after start: WatchStart, _ query: WatchQuery) -> Watch.Phase {
        guard let next = start.nextIndex else { return .live }
        var query = query
        (query.sinceIndex, query.isContinued) = (next, true)
        return .past(query)
    }

    /// Writes the head. Returns false if the client has lost its access since it asked.
    private func open(_ started: StartedWatch, _ watch: Watch, _ query: WatchQuery) -> Bool {
        guard let framing = http.framing(of: watch.number) else { return false }
        guard server.mayBegin(watch.access) else {
            server.cancelWatch(watch.id)
            server.body.removeAll()
            refuseWatch(server.keysAnswer(to: .denied))
            return false
        }
        var answer = Answer.keys(.ok, storeIndex: started.storeIndex, at: started.appliedAt)
        if query.asksHasPast {
            answer.extraLines = Array("X-Kvd-Has-Past: \(!started.start.events.isEmpty)\r\n".utf8)
        }
        http.sendHeadOfStream(answer, framing)
        self.watch?.isOpen = true
        return true
    }

    /// A long poll of the past gets its own copy of the event, as a read does.
    private func lacksMemory(for started: StartedWatch, of watch: Watch) -> Bool {
        watch.stream == nil
            && started.start.events.first?.footprintBytes ?? 0 > Self.smallAnswerBytes
            && server.configuration.http.requestMemory.isExceeded
    }

    private func refuseWatch(_ answer: Answer) {
        guard let number = removeWatch()?.number else { return }
        send(answer, number)
        http.advance()
    }

    /// Answers a long poll from the history.
    private func answer(_ watch: Watch, with event: Event) {
        server.events.sharedEvent.encode(event, wallOffset: server.engine.wallOffset)
        let bytes = server.events.sharedEvent.slice(isStream: false, isUnchunked: watch.isUnchunked)
        server.events.sharedEvent.forget()
        http.write(bytes)
        finishWatch()
        http.chargeAnswers()
    }

    /// Asks for the next part of a stream's past. The history may hold a hundred megabytes.
    func askForPast() {
        guard let watch, case .past(let query) = watch.phase else { return }
        self.watch?.phase = .asked(query)
        register(query, watch.id, watch.number)
    }

    /// Ends the watch with the text in `last` if its access is over.
    func endWatch(_ last: SharedEvent, where isOver: (WatchAccess?) -> Bool) {
        // One that is not open yet is checked when it opens.
        guard let watch, watch.isOpen, isOver(watch.access) else { return }
        server.cancelWatch(watch.id)
        endWatch(last)
    }

    /// Ends the response with the text in `last`: an error, or the event of a long poll.
    ///
    /// - Parameter isFirst: this connection is charged for the text, which later ones share.
    func endWatch(_ last: SharedEvent, isFirst: Bool = false) {
        guard let watch else { return }
        http.write(
            shared: last.slice(isStream: false, isUnchunked: watch.isUnchunked), isCharged: isFirst)
        finishWatch()
    }

    func finishWatch() {
        guard let isUnchunked = removeWatch()?.isUnchunked else { return }
        http.finishBody(isUnchunked: isUnchunked)
    }

    func cancelWatch() {
        if let watch = removeWatch() { server.cancelWatch(watch.id) }
    }

    /// All ends of a watch pass through here, so its id is released once.
    private func removeWatch() -> Watch? {
        guard let watch = watch.take() else { return nil }
        http.hasWatch = false
        http.release()
        server.events.remove(watch)
        return watch
    }
}

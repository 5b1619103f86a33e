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
        /// The stream wants more of the past when it is this connection's turn.
        case past(WatchQuery)
        case live
    }

    let number: UInt32
    let access: WatchAccess?
    let isStream: Bool
    let isHTTP10: Bool
    var phase: Phase
    /// The head of the answer has been written.
    var isOpen = false

    var hasMorePast: Bool {
        if case .past = phase { true } else { false }
    }
}

extension ConnectionHandler {
    func begin(
        _ query: WatchQuery, access: WatchAccess?, _ framing: AnswerFraming, _ number: UInt32
    ) {
        watch = Watch(
            number: number, access: access, isStream: query.isStream, isHTTP10: framing.isHTTP10,
            phase: .asked(query))
        ask(for: query, number)
    }

    private func ask(for query: WatchQuery, _ number: UInt32) {
        let ticket = Ticket(connection: place, request: number)
        if let reply = server.ask(for: query, ticket: ticket) { _ = take(reply, number: number) }
    }

    /// Takes the engine's reply to a watch. Returns false if the watch has ended meanwhile.
    func take(_ reply: WatchReply, number: UInt32) -> Bool {
        guard let watch, watch.number == number, case .asked(let query) = watch.phase else {
            return false
        }
        switch reply {
        case .failure(.store(let error)) where watch.isOpen:
            server.endWatch(of: self, number: number, error)
        case .failure(let fault): refuseWatch(server.answer(to: fault))
        case .success(let started):
            if !watch.isOpen, !open(started, watch) { return true }
            self.watch?.phase = Self.phase(after: started.start, query)
            tell(started.start.events, number)
            if self.watch?.hasMorePast == true { waitForTurn() }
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
    private func open(_ started: StartedWatch, _ watch: Watch) -> Bool {
        guard case .now(let framing) = order.placement(of: watch.number) else { return false }
        guard server.mayBegin(watch.access) else {
            server.cancelWatch(ticket: Ticket(connection: place, request: watch.number))
            server.body.removeAll()
            refuseWatch(server.keysAnswer(to: .denied))
            return false
        }
        let answer = Answer.keys(.ok, storeIndex: started.storeIndex, at: started.appliedAt)
        sendHeadOfStream(answer, framing)
        self.watch?.isOpen = true
        return true
    }

    private func refuseWatch(_ answer: Answer) {
        guard let number = watch?.number else { return }
        watch = nil
        send(answer, number)
        advance()
    }

    private func tell(_ events: [Event], _ number: UInt32) {
        guard let watch, !events.isEmpty else { return }
        let before = outgoing.readableBytes
        for event in events {
            server.sharedEvent.encode(event, wallOffset: server.engine.wallOffset)
            outgoing.writeImmutableBuffer(
                server.sharedEvent.slice(isStream: watch.isStream, isHTTP10: watch.isHTTP10))
        }
        server.sharedEvent.forget()
        share.spend(bytes: outgoing.readableBytes - before)
        wantFlush()
        if !watch.isStream { finishWatch() }
    }

    /// Asks for more of the past of a stream, if the client reads its answer. The history may hold
    /// hundreds of megabytes.
    func askForPast() {
        guard isWritable, let watch, case .past(let query) = watch.phase else { return }
        self.watch?.phase = .asked(query)
        ask(for: query, watch.number)
    }

    /// Sends an event to this connection's watch.
    func take(_ event: SharedEvent, number: UInt32) {
        guard let watch, watch.number == number, let context else { return }
        if watch.isStream, unsentBytes > server.configuration.unsentBytesMax {
            // The client has not read earlier events. It would never catch up, only use memory.
            server.meter.cutStream()
            return cut()
        }
        let bytes = event.slice(isStream: watch.isStream, isHTTP10: watch.isHTTP10)
        write(bytes, isLast: !watch.isStream, context)
        if !watch.isStream { finishWatch() }
    }

    /// Ends the watch with the text in `last` if its access is over.
    func endWatch(_ last: SharedEvent, where isOver: (WatchAccess?) -> Bool) {
        // One that is not open yet is checked when it opens.
        guard let watch, watch.isOpen, isOver(watch.access) else { return }
        cancelWatch()
        self.watch = watch
        endWatch(last, number: watch.number)
    }

    /// Ends the response with the text in `last`.
    func endWatch(_ last: SharedEvent, number: UInt32) {
        guard let watch, watch.number == number, let context else { return }
        write(last.slice(isStream: false, isHTTP10: watch.isHTTP10), isLast: true, context)
        finishWatch()
    }

    func finishWatch() {
        guard let isHTTP10 = watch?.isHTTP10 else { return }
        watch = nil
        finishBody(isHTTP10: isHTTP10)
    }

    /// The answer that held the connection is complete.
    func finishBody(isHTTP10: Bool) {
        // The end of the connection marks the end of the body.
        if isHTTP10 { order.end() }
        order.sent()
        wantFlush()
        advance()
    }

    func cancelWatch() {
        guard let watch else { return }
        self.watch = nil
        server.cancelWatch(ticket: Ticket(connection: place, request: watch.number))
    }
}

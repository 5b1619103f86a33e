internal import ClientPort
internal import HTTPServer
internal import MemberEngine
internal import Monitoring
internal import NIOCore
internal import NIOHTTP1
internal import RouteServer
internal import StateMachine

/// The requests of one connection to the v2 API. `ClientServer` decides the next step of each, and
/// this type carries it out and keeps the requests that wait.
final class V2Connection: ConnectionRoutes {
    struct PausedRequest {
        var request: ClientRequest
        let number: UInt32
        /// The request waited with its read, and not with a check before it.
        let mayReadAfter: Bool
        var lookup: NodeLookup?
    }

    /// A read with a larger answer is refused while the memory for requests is used up.
    static var smallAnswerBytes: Int { 16 << 10 }

    let server: ClientServer
    let http: ClientConnection
    /// Answers for the router's writes, by the request's number.
    private var pagesAfterWrite: [UInt32: PageAfterWrite] = [:]
    /// The request that waits to be handled again. No other request starts before it.
    private var paused: PausedRequest?
    var authChange: (number: UInt32, change: PendingAuthChange)?
    /// `ClientConnection.hasWatch` says whether it is set.
    var watch: Watch?
    var traffic = ConnectionTraffic()

    init(_ server: ClientServer, _ http: ClientConnection) {
        (self.server, self.http) = (server, http)
    }

    // MARK: - ConnectionRoutes

    func start(_ request: ClientRequest, number: UInt32, now: Int64) {
        server.current = RequestStart(at: now)
        let ticket = Ticket(connection: http.slot, request: number)
        server.caller = self
        let handling = server.handle(request, ticket: ticket, isReadable: false)
        if server.isObserved { observe(request, handling, number) }
        http.note(RequestNote(server.current), of: number)
        if case .answer(let answer) = handling { return sendUnlessTooLarge(answer, number) }
        carryOut(handling, request, number)
    }

    func startUnknownMethod(at target: String, number: UInt32) {
        carryOut(server.handleUnknownMethod(at: target), number)
    }

    func stop() {
        if watch != nil {
            cancelWatch()
            http.breakOff()
        } else if paused?.request.head.authorization != nil {
            // The member does not wait for a password to be hashed.
            http.closeEarly()
        }
    }

    func connectionClosed() {
        cancelWatch()
        (paused, authChange) = (nil, nil)
        if server.isObserved { observeEnd() }
    }

    func receive(_ outcome: Outcome, request number: UInt32) {
        guard http.isWaiting(number) else { return }
        var outcome = outcome
        if let end = http.inputEnd { outcome = http.outcome(after: end, outcome, of: number) }
        if server.isObserved { observe(outcome, number) }
        if authChange?.number == number {
            proceed { server.proceed(&$0, outcome, ticket: $1) }
        } else if !pagesAfterWrite.isEmpty,
            let pages = pagesAfterWrite.removeValue(forKey: number)
        {
            send(server.answer(to: outcome, pages), number)
        } else if case .readable = outcome, let paused, paused.number == number {
            resume(paused)
        } else {
            if paused?.number == number {
                paused = nil
                http.release()
            }
            send(server.answer(to: outcome, of: RequestStart(http.note(of: number))), number)
        }
        http.advance()
    }

    // MARK: - Steps

    private func carryOut(_ handling: Handling, _ request: ClientRequest, _ number: UInt32) {
        switch handling {
        case .waitsToRead(let lookup):
            pause(request, number, mayReadAfter: true)
            paused?.lookup = lookup
        case .waitsForStore, .waitsForCheck: pause(request, number, mayReadAfter: false)
        case .watch(let query, let access): begin(query, access: access, request.framing, number)
        case .stream where lacksMemory(for: number): send(server.refusalForMemory(), number)
        case .stream(let start): open(start, request.framing, number)
        default: carryOut(handling, number)
        }
    }

    /// For steps that do not need the request.
    private func carryOut(_ handling: Handling, _ number: UInt32) {
        switch handling {
        case .answer(let answer): sendUnlessTooLarge(answer, number)
        case .proposed: http.didPropose(number)
        case .changesAuth(let change):
            authChange = (number, change)
            http.hold()
        case .report(let endpoint):
            if let reply = server.report(endpoint, ticket: http.ticket(number)) {
                _ = send(reply, number: number)
            }
        case .pageAfterWrite(let pages):
            pagesAfterWrite[number] = pages
            http.didPropose(number)
        case .waitsToRead, .waitsForStore, .waitsForCheck, .watch, .stream:
            preconditionFailure("these steps need the request")
        }
    }

    @inline(__always)
    private func sendUnlessTooLarge(_ answer: Answer, _ number: UInt32) {
        guard server.body.count > Self.smallAnswerBytes, lacksMemory(for: number) else {
            return send(answer, number)
        }
        send(server.refusalForMemory(), number)
    }

    /// Whether the request reads keys while the memory for requests is used up.
    private func lacksMemory(for number: UInt32) -> Bool {
        let kind = RequestStart(http.note(of: number)).kind
        return (kind == .get || kind == .quorumGet)
            && server.configuration.http.requestMemory.isExceeded
    }

    private func pause(_ request: ClientRequest, _ number: UInt32, mayReadAfter: Bool) {
        paused = PausedRequest(request: request, number: number, mayReadAfter: mayReadAfter)
        paused?.request.isResumed = true
        http.hold(bytes: request.heldBytes)
    }

    /// Continues a request whose credentials have been checked.
    func resume(_ checked: CheckedCredentials, number: UInt32) {
        guard var paused, paused.number == number else { return }
        paused.request.checked = checked
        resume(paused)
        http.advance()
    }

    private func resume(_ paused: PausedRequest) {
        self.paused = nil
        http.release()
        server.loop.resumeRequest()
        (server.caller, server.found) = (self, paused.lookup.flatMap(server.engine.takeResult))
        let handling = server.handle(
            paused.request, ticket: http.ticket(paused.number), isReadable: paused.mayReadAfter)
        server.found = nil
        if server.isObserved { observe(paused.request, handling, paused.number) }
        carryOut(handling, paused.request, paused.number)
    }

    // MARK: - Answers

    /// Sends an answer with the body in `ClientServer.body`.
    func send(_ answer: Answer, _ number: UInt32) {
        let bytes = server.body.count
        guard let note = http.send(answer, body: server.body.bytes, number) else { return }
        server.meter.countAnswered(RequestStart(note), answer.status)
        if server.isObserved { observe(answer, note, number) }
        if bytes > Self.smallAnswerBytes { http.limitAnswers(after: bytes) }
    }

    /// Sends a report that the request `number` asked for. Returns false if the client is gone.
    func send(_ reply: MonitoringReply, number: UInt32) -> Bool {
        guard let framing = http.framing(of: number) else { return false }
        switch reply {
        case .backup(let backup): open(BodyOpening(backup), framing, number)
        case .later(let document):
            document.hop(to: server.eventLoop).assumeIsolated().whenSuccess { [self] in
                _ = send(.document($0), number: number)
                server.loop.flush()
            }
        case .document(let document):
            server.body.removeAll()
            server.body.append(document.body)
            send(Answer(document), number)
        }
        http.advance()
        return true
    }

    private func open(_ start: BodyOpening, _ framing: AnswerFraming, _ number: UInt32) {
        let note = http.note(of: number)
        server.meter.countAnswered(RequestStart(note), start.answer.status)
        if server.isObserved { observe(start.answer, note, number) }
        http.open(start, framing)
    }
}

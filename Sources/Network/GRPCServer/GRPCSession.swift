package import NIOCore
internal import NIOHTTP1
internal import Platform
internal import RouteServer

/// One HTTP/2 connection without its I/O: it takes the client's bytes, runs the calls, passes all
/// other requests to the routes, and gives the bytes to send.
///
/// Times are monotonic nanoseconds.
///
/// The owner must call `close`, because the session and its calls refer to each other.
package final class GRPCSession {
    /// How the session reaches its owner. The closures are dropped by `close`.
    struct Events {
        /// `produce` has bytes to give. Called once until then.
        var hasOutput: () -> Void = {}
        /// `resumeCalls` has work. Called once until then.
        var hasCallsToResume: () -> Void = {}
        /// A request message is about to be handled.
        var willHandleRequest: () -> Void = {}
        /// `expireDeadlines` has to be called at this time.
        var hasDeadline: (Int64) -> Void = { _ in }
        /// A request or the connection is refused. Only the second text may quote the client.
        var refused: (_ what: String, _ detail: String) -> Void = { _, _ in }
    }

    /// The server of the requests that are not gRPC's.
    struct Routes {
        let service: RouteService
        let channel: any Channel
        let isSecure: Bool
    }

    static let exhaustion =
        "a request, because the open ones take too much memory. Look for clients that do not read"

    let settings: GRPCSettings
    let memory: CallMemory
    var events = Events()
    /// The time of the last input or check.
    private(set) var now: Int64 = 0
    private(set) var http2: HTTP2Session?
    /// nil if the connection serves only gRPC, and after `close`.
    private(set) var routes: Routes?
    private(set) var routeStreams: [Int32: RouteStream] = [:]

    private let methods: MethodTable
    private let commonName: String?
    /// See `CallMetadata.address`.
    var address = ""
    private var calls: [ServerCall] = []
    /// The streams that have sent their share of this round.
    private var yielded: [any TurnTaker] = []
    private var resumable: [any TurnTaker] = []
    /// The fields of the one header block that can be open.
    private var headers = RequestHeaders()
    private var syntax = FieldSyntax()
    private var fields = RouteFields()
    private var fieldsCharge = 0
    private var trailerBytes = 0
    private var heldBytes = 0
    private var earliestDeadline = Int64.max
    private var pings: PingPolicy
    private var resetsLeft: Int
    private var hasAnnouncedOutput = false
    private var isGoingAway = false
    /// The client has broken a limit. The connection closes after the GOAWAY.
    private var isDismissed = false
    /// libnghttp2 must not be run again.
    private var isDead = false
    /// libnghttp2 is running, and may have called a service.
    private(set) var isBusy = false

    init(
        _ methods: MethodTable, _ settings: GRPCSettings, _ memory: CallMemory, isSecure: Bool,
        commonName: String?, routes: Routes? = nil
    ) {
        (self.methods, self.settings, self.memory) = (methods, settings, memory)
        (self.commonName, self.routes) = (commonName, routes)
        pings = PingPolicy(intervalMin: settings.pingIntervalMin, isSecure: isSecure)
        resetsLeft = settings.resetsMax
        http2 = HTTP2Session(owner: self, settings, headerBytesMax: headerBytesMax)
    }

    /// Makes a session that shares its memory with no other.
    package convenience init(_ methods: MethodTable, _ settings: GRPCSettings) {
        let memory = CallMemory(settings)
        self.init(methods, settings, memory, isSecure: false, commonName: nil)
    }

    deinit { http2?.free() }

    // MARK: - For the owner

    /// The open calls and other requests.
    package var callsCount: Int { calls.count + routeStreams.count }

    /// Whether the connection should close after the output that `produce` gives.
    package var isOver: Bool { isDead || isDismissed || http2?.isOver ?? true }

    /// Whether so many frames wait that no more requests should be read.
    var isBacklogged: Bool { http2?.queuedFramesCount ?? 0 > 500 }

    package func receive(_ bytes: UnsafeRawBufferPointer, now: Int64) {
        guard let http2, !isDead, !isDismissed, !isBusy else { return }
        (self.now, isBusy) = (now, true)
        if let failure = http2.receive(bytes) {
            isDead = true
            events.refused("a connection: \(failure)", "")
        }
        isBusy = false
        charge(fields.extraBytes - exchange(&fieldsCharge, with: fields.extraBytes))
        announceOutput()
    }

    /// Appends frames to `output` until it has `bytesMax`. Returns whether more may be waiting.
    package func produce(into output: inout ByteBuffer, bytesMax: Int) -> Bool {
        guard let http2, !isBusy else { return false }
        (isBusy, hasAnnouncedOutput) = (true, true)
        defer { (isBusy, hasAnnouncedOutput) = (false, false) }
        while output.readableBytes < bytesMax {
            guard !isDead, let frame = http2.nextOutput() else {
                isDead = true
                return false
            }
            if frame.isEmpty {
                guard !yielded.isEmpty else { return false }
                for stream in yielded { stream.beginRound() }
                yielded.removeAll(keepingCapacity: true)
            } else {
                output.writeBytes(frame)
            }
        }
        return true
    }

    /// Tells handlers that they can send again, and gives them the messages that waited.
    package func resumeCalls() {
        let due = resumable
        resumable = []
        for stream in due { stream.resume() }
    }

    /// Ends the calls whose deadline has passed.
    package func expireDeadlines(now: Int64) {
        (self.now, earliestDeadline) = (now, .max)
        var earliest = Int64.max
        for call in calls where call.isOpen {
            if call.deadline <= now {
                call.expire()
            } else {
                earliest = min(earliest, call.deadline)
            }
        }
        expect(deadline: earliest)
    }

    /// Ends the calls whose client is too slow. Must be called about once a second.
    package func checkTimeouts(now: Int64) {
        self.now = now
        resetsLeft = min(settings.resetsMax, resetsLeft + settings.resetsMax / 10)
        for call in calls { call.checkTimeouts(now: now) }
    }

    func ping() {
        http2?.ping()
        announceOutput()
    }

    /// Starts no further calls, and asks the handlers to finish. The session is over after its
    /// last call.
    package func stop() {
        guard !isGoingAway else { return }
        goAway(.noError, "graceful_stop")
        for call in calls { call.stop() }
    }

    /// Ends all calls, because the connection has closed.
    package func close() {
        (isDead, events, yielded, resumable) = (true, Events(), [], [])
        // The calls stay in the list, because a running libnghttp2 still points to them.
        for call in calls { call.detach() }
        for stream in exchange(&routeStreams, with: [:]).values { stream.detach() }
        charge(-exchange(&fieldsCharge, with: 0))
        routes = nil
    }

    private func goAway(_ reason: HTTP2Session.Reason, _ text: String) {
        isGoingAway = true
        http2?.goAway(reason, text)
        announceOutput()
    }

    private func dismiss(_ text: String) {
        guard !isDismissed else { return }
        isDismissed = true
        goAway(.enhanceYourCalm, text)
    }

    private func expect(deadline: Int64) {
        guard deadline < earliestDeadline else { return }
        earliestDeadline = deadline
        events.hasDeadline(deadline)
    }

    // MARK: - From libnghttp2

    /// The limit of the open header block, which depends on its content type.
    private var headerBytesMax: Int {
        guard let routes, !headers.isGRPC, !isExhausted else { return settings.headerBytesMax }
        return min(routes.service.headerBytesMax, RouteFields.bytesMax)
    }

    func headersBegan() {
        (headers, syntax, trailerBytes) = (RequestHeaders(), FieldSyntax(), 0)
        fields.removeAll()
    }

    /// Returns false after it has reset the stream.
    func receiveField(
        name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, stream id: Int32,
        isOfRequest: Bool
    ) -> Bool {
        guard isOfRequest else {
            trailerBytes += name.count + value.count + 32
            if trailerBytes <= settings.headerBytesMax { return true }
            return refuse(id, .enhanceYourCalm, "its trailers are too large")
        }
        if let fault = syntax.fault(name: name, value: value) {
            return refuse(id, .protocolError, fault)
        }
        headers.add(name: name, value: value, methods)
        let count = headers.bytesCount
        guard count <= settings.headerBytesMax || count <= headerBytesMax else {
            return refuse(id, .enhanceYourCalm, "its headers exceed \(headerBytesMax) bytes")
        }
        if routes != nil, !headers.isGRPC { fields.add(name: name, value: value) }
        return true
    }

    /// Resets a stream whose request is malformed. Returns false.
    @discardableResult
    private func refuse(_ id: Int32, _ reason: HTTP2Session.Reason, _ fault: String) -> Bool {
        events.refused("a request: \(fault)", "")
        http2?.reset(id, reason)
        fields.removeAll()
        countReset()
        return false
    }

    func headersEnded(stream id: Int32) {
        guard let http2, !isDead else { return }
        defer { fields.removeAll() }
        // The GOAWAY tells the client that it may repeat this request.
        guard !isGoingAway else { return http2.reset(id, .refusedStream) }
        guard !isExhausted else {
            events.refused(Self.exhaustion, "")
            return http2.respond(id, httpStatus: headers.isGRPC ? "200" : "503", .tooManyRequests)
        }
        if let routes, !headers.isGRPC { return startRequest(id, for: routes) }
        if let refusal = headers.refusal(methods) {
            events.refused("a request that is not a method call", refusal.status.message)
            return http2.respond(id, httpStatus: refusal.httpStatus, refusal.status)
        }
        guard let method = headers.method else { return http2.reset(id, .internalError) }
        var metadata = CallMetadata(
            token: headers.token, requiresLeader: headers.requiresLeader, commonName: commonName)
        metadata.address = address
        let deadline = headers.timeout.map { now + $0 } ?? .max
        let call = ServerCall(id, self, metadata, deadline: deadline, isGzip: headers.isGzip)
        call.index = calls.count
        calls.append(call)
        http2.attach(call)
        expect(deadline: deadline)
        call.start(method)
    }

    private func startRequest(_ id: Int32, for routes: Routes) {
        guard let head = fields.head() else {
            refuse(id, .protocolError, "it has no :method or no :path")
            return
        }
        events.willHandleRequest()
        let stream = RouteStream(id, self)
        routeStreams[id] = stream
        stream.start(head, bytesCount: headers.bytesCount, routes)
    }

    func receivePing() {
        if !pings.allowsPing(hasCalls: callsCount > 0, now: now) { dismiss("too_many_pings") }
    }

    func responseWasSent() { pings.responseWasSent() }

    func streamClosed(of call: ServerCall) {
        guard !isDead else { return }
        calls.swapAt(call.index, calls.count - 1)
        calls[call.index].index = call.index
        calls.removeLast()
        if call.isOpen { countReset() }
        call.detach()
    }

    func routeStreamClosed(_ id: Int32) {
        guard let stream = routeStreams.removeValue(forKey: id) else { return }
        if !stream.isEnded { countReset() }
        stream.detach()
    }

    private func countReset() {
        resetsLeft -= 1
        if resetsLeft < 0 { dismiss("too_many_resets") }
    }

    // MARK: - From the calls

    var isExhausted: Bool { memory.isExhausted(forHolderOf: heldBytes) }
    var isShortOfMemory: Bool { memory.isShort(forHolderOf: heldBytes) }

    func charge(_ bytes: Int) {
        heldBytes += bytes
        memory.heldBytes += bytes
    }

    func announceOutput() {
        // `receive` announces at its end.
        guard !hasAnnouncedOutput, !isBusy else { return }
        hasAnnouncedOutput = true
        events.hasOutput()
    }

    func yield(_ stream: any TurnTaker) { yielded.append(stream) }

    func scheduleResume(of stream: any TurnTaker) {
        resumable.append(stream)
        if resumable.count == 1 { events.hasCallsToResume() }
    }
}

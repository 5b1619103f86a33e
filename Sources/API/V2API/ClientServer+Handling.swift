internal import ClientPort
internal import Monitoring
internal import HTTPServer
internal import MemberEngine
internal import RouteServer
internal import StateMachine
internal import V2Store
internal import NIOCore
internal import NIOHTTP1

/// The next step of a request.
enum Handling {
    /// Send this answer. Its body is in `ClientServer.body` until the next request is handled.
    case answer(Answer)
    /// The engine has the request, and an `Outcome` follows.
    case proposed
    /// Handle the request again when the engine says `.readable`; it may then read.
    case waitsToRead(NodeLookup? = nil)
    /// Handle the request again from the start when the engine says `.readable`.
    case waitsForStore
    /// Handle the request again from the start when its credentials have been checked.
    case waitsForCheck
    case changesAuth(PendingAuthChange)
    /// Ask the engine for this watch.
    ///
    /// `access` is nil if auth is off.
    case watch(WatchQuery, access: WatchAccess?)
    /// Ask the `MemberMonitor` for this report.
    case report(MonitoringEndpoint)
    case stream(BodyOpening)
    /// The engine has a write of the router's. Send one of the pages after its `Outcome`.
    case pageAfterWrite(PageAfterWrite)
}

extension ClientServer {
    /// Handles one request.
    ///
    /// - Parameter isReadable: the engine has said `.readable` to this request.
    func handle(_ request: ClientRequest, ticket: Ticket, isReadable: Bool) -> Handling {
        body.removeAll()
        if request.isBodyRefused { return .answer(refusalForMemory()) }
        if let router {
            return handle(request, by: router, ticket: ticket, isReadable: isReadable)
        }
        return request.head.target.withUnsafeReadableBytes { line in
            handle(request, target: line, ticket: ticket, isReadable: isReadable)
        }
    }

    /// - Parameter line: stands in for the target of the request line.
    func handle(
        _ request: ClientRequest, target line: UnsafeRawBufferPointer, ticket: Ticket,
        isReadable: Bool
    ) -> Handling {
        let method = request.head.method
        if method == .OPTIONS, ByteSearch.equal(line, "*") { return .answer(Answer(.ok, nil)) }
        let route = RouteTable.resolve(line, MethodSet(method), scratch: &pathScratch)
        if case .endpoint(let endpoint, _) = route, endpoint.expectsSyncs {
            engine.recordClientRequest()
        }
        switch route {
        case .endpoint(let endpoint, _) where !servesV2 && endpoint.isOfV2:
            body.append("404 page not found: the v2 API is off (--enable-v2)\n")
            return .answer(.page(.notFound))
        case .endpoint(.keys, let target):
            return handleKeys(request, target, ticket: ticket, isReadable: isReadable)
        case .endpoint(.monitoring(.backup), _):
            current.kind = .backup
            // A backup contains all keys and the hashes of all passwords.
            return checkRoot(request, ticket: ticket) ?? .report(.backup)
        case .endpoint(.monitoring(.traffic), _):
            current.kind = .status
            return checkRoot(request, ticket: ticket) ?? .report(.traffic)
        case .badTarget: return .answer(badRequest())
        // For unknown paths, too.
        case _ where method == .OPTIONS: return .answer(Answer(.ok, nil))
        case .endpoint(.members, let target):
            current.kind = .members
            return members(request, target, ticket: ticket, isReadable: isReadable)
        case .endpoint(.auth(let page), let target):
            current.kind = .auth
            return auth(page, request, target, ticket: ticket, isReadable: isReadable)
        case .endpoint(.webPage(let route), let target):
            current.kind = .page
            return webPage(route, request, target, ticket: ticket)
        case .endpoint(.logLevel, _):
            current.kind = RequestKind(.logLevel)
            return checkRootUnderV3Auth(request, ticket: ticket) ?? .answer(setLogLevel(request))
        case .endpoint(let endpoint, let target):
            current.kind = RequestKind(endpoint)
            return answer(endpoint, request, target)
        case .redirection(let target):
            return .answer(redirection(target, method))
        case .notFound: return .answer(notFound())
        case .methodNotAllowed(let route): return .answer(methodNotAllowed(route))
        }
    }

    private func answer(_ endpoint: Endpoint, _ request: ClientRequest, _ target: RequestTarget)
        -> Handling
    {
        switch endpoint {
        case .keys, .members, .auth, .webPage, .logLevel:
            preconditionFailure("these have functions of their own")
        case .machines: .answer(machines())
        case .invalidAuthPath: .answer(invalidAuthPath())
        case .version: .answer(version(request))
        case .probe: Probe(target).map { .report(.probe($0)) } ?? .answer(notFound())
        case .times: .report(.times(query: String(escapingTarget: target.query)))
        case .monitoring(let endpoint):
            !request.isHTTP2 || reportBudget.admits(endpoint, now: loop.clock.monotonic)
                ? .report(endpoint) : .answer(tooManyReports())
        }
    }

    private func tooManyReports() -> Answer {
        body.append("503 too many requests for metrics and status: ask less often\n")
        return .page(.serviceUnavailable)
    }

    // MARK: - Pages

    func notFound() -> Answer {
        body.append("404 page not found\n")
        return .page(.notFound)
    }

    func refusalForMemory() -> Answer {
        body.removeAll()
        let cause =
            "etcdserver: too many requests (large ones may take "
            + "\(configuration.http.requestMemory.limit) bytes of memory together); retry with "
            + "backoff, or send a smaller one"
        return keysError(.raftInternal, cause: cause, index: 0)
    }

    private func methodNotAllowed(_ route: Route) -> Answer {
        body.append("Method Not Allowed\n")
        var answer = Answer.page(.methodNotAllowed)
        answer.allow = route.allow
        return answer
    }

    private func badRequest() -> Answer {
        body.append("400 Bad Request")
        return .badRequest
    }

    private func redirection(_ target: RequestTarget, _ method: HTTPMethod?) -> Answer {
        var location = PathCleaner.escaped(PathCleaner.cleaned(target.path))
        if !target.query.isEmpty {
            location.append(UInt8(ascii: "?"))
            location.append(contentsOf: target.query)
        }
        // A HEAD has the headers of the body that a GET would get.
        let isRead = method == .GET || method == .HEAD
        var answer = Answer(.movedPermanently, isRead ? .html : nil)
        if isRead {
            body.append("<a href=\"")
            for byte in location { appendHTML(byte) }
            body.append("\">Moved Permanently</a>.\n\n")
        }
        answer.location = location
        return answer
    }

    private func appendHTML(_ byte: UInt8) {
        switch byte {
        case UInt8(ascii: "&"): body.append("&amp;")
        case UInt8(ascii: "<"): body.append("&lt;")
        case UInt8(ascii: ">"): body.append("&gt;")
        case UInt8(ascii: "\""): body.append("&#34;")
        case UInt8(ascii: "'"): body.append("&#39;")
        default: body.append(byte)
        }
    }

    /// The connection closes after the answer.
    func handleUnknownMethod(at target: String) -> Handling {
        body.removeAll()
        var target = target
        return target.withUTF8 { line in
            let line = UnsafeRawBufferPointer(line)
            switch RouteTable.resolve(line, .other, scratch: &pathScratch) {
            case .badTarget: return .answer(badRequest())
            case .redirection(let target): return .answer(redirection(target, nil))
            case .methodNotAllowed(let route): return .answer(methodNotAllowed(route))
            // These take any method.
            case .endpoint(.invalidAuthPath, _): return .answer(invalidAuthPath())
            case .endpoint(.monitoring(.metrics), _): return .report(.metrics)
            case .endpoint, .notFound: return .answer(notFound())
            }
        }
    }
}

internal import Monitoring
internal import ClientPort
internal import RouteServer
internal import StateMachine
internal import HTTPServer
internal import MemberEngine
internal import V2Store
internal import NIOCore
internal import NIOHTTP1
internal import RaftModel

/// `/v2/keys`. Source: `reference/client-api.md` §2 to §6.
extension ClientServer {
    func handleKeys(
        _ request: ClientRequest, _ target: RequestTarget, ticket: Ticket, isReadable: Bool
    ) -> Handling {
        guard let method = KeysMethod(request.head.method) else {
            preconditionFailure("the route table takes no other method")
        }
        do throws(KeysError) {
            return try withForm(of: request, method) { form throws(KeysError) in
                let keys = try KeysRequest.parse(
                    method, query: target.query, form: form, scratch: &formScratch)
                count(keys, isResumed: request.isResumed)
                let isLookup = prepareRead(keys, isReadable: isReadable)
                if engine.authRevision != gate.openRevision,
                    let instead = checkKeys(
                        request, key: target.keysPath, keys, ticket: ticket)
                {
                    return instead
                }
                if !isReadable { countTraffic(keys, key: target.keysPath) }
                if isLookup { return lookUp(storePath(target.keysPath), keys, ticket: ticket) }
                // A client thread's state can be later than the outcome.
                return handle(
                    keys, target, ticket: ticket, isReadable: isReadable && !engine.lacksKeys)
            }
        } catch {
            return .answer(answer(to: error))
        }
    }

    /// Calls `body` with the request's form, which is empty if there is none.
    private func withForm(
        of request: ClientRequest, _ method: KeysMethod,
        _ body: (FormBody) throws(KeysError) -> Handling
    ) throws(KeysError) -> Handling {
        guard method == .put || method == .post else { return try body(FormBody()) }
        let mediaType = request.facts.mediaType
        var form = FormBody()
        if mediaType.isForm, request.isBodyTooLarge {
            form.sizeFault = .formTooLarge(
                request.facts.bodyBytesCount, limit: configuration.http.formBytesMax)
        }
        form.mediaTypeProblem = mediaType.problem
        guard mediaType.isForm, let bytes = request.body else { return try body(form) }
        let result = bytes.withUnsafeReadableBytes { bytes -> Result<Handling, KeysError> in
            form.bytes = bytes
            do throws(KeysError) { return .success(try body(form)) } catch {
                return .failure(error)
            }
        }
        return try result.get()
    }

    private func count(_ keys: KeysRequest, isResumed: Bool) {
        guard !isResumed else { return }
        current.kind = RequestKind(keys)
        current.omitsNode = keys.omitsNode
        meter.countReceived(current.kind)
    }

    private func handle(
        _ keys: KeysRequest, _ target: RequestTarget, ticket: Ticket, isReadable: Bool
    ) -> Handling {
        let path = storePath(target.keysPath)
        if keys.operation == .write || keys.operation == .watch {
            if let fault = keyFault(path) { return .answer(answer(to: fault)) }
        }
        switch keys.operation {
        case .write:
            propose(keys.command(path: path), lifetime: keys.lifetime, ticket: ticket)
            return .proposed
        case .quorumRead:
            guard isReadable else {
                engine.readLinearizably(ticket: ticket)
                return .waitsToRead()
            }
            return read(path, keys)
        case .read:
            guard isReadable || engine.isReadable(at: keys.minIndex) else {
                engine.whenReadable(at: keys.minIndex, ticket: ticket)
                return .waitsToRead()
            }
            return read(path, keys)
        case .watch:
            guard isReadable || engine.servesReads else {
                engine.whenReadable(ticket: ticket)
                return .waitsToRead()
            }
            let query = WatchQuery(
                path: Array(path), isRecursive: keys.isRecursive, isStream: keys.stream,
                sinceIndex: keys.waitIndex, asksHasPast: keys.asksHasPast)
            return .watch(query, access: gate.watchAccess)
        }
    }

    /// - Parameter lifetime: nanoseconds from now; nil if the key does not expire.
    func propose(_ command: RequestView, lifetime: Int64?, ticket: Ticket) {
        engine.propose(Proposal(.v2(command), timeToLive: lifetime), ticket: ticket)
    }

    /// Returns the store's path of a key: below `/1`, without a slash at its end.
    private func storePath(_ path: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        var key = path
        while key.last == UInt8(ascii: "/") {
            key = UnsafeRawBufferPointer(rebasing: key.dropLast())
        }
        keyScratch.removeAll()
        keyScratch.reserve(key.count + 2)
        keyScratch.append("/1")
        keyScratch.append(key)
        return keyScratch.bytes
    }

    /// Returns a fault if a store path (`/1/…`) is too long or too deep.
    private func keyFault(_ path: UnsafeRawBufferPointer) -> KeysError? {
        let (bytes, depth) = (configuration.keyBytesMax, configuration.keyDepthMax)
        // An element takes at least two bytes, so most keys need no search for slashes.
        guard path.count - 2 > min(bytes, depth * 2 - 1) else { return nil }
        if path.count - 2 > bytes { return .keyTooLong(path.count - 2, limit: bytes) }
        let slashes = path.count { $0 == UInt8(ascii: "/") }
        return slashes - 1 > depth ? .keyTooDeep(limit: depth) : nil
    }

    // MARK: - Watches

    func answer(to fault: WatchError) -> Answer {
        body.removeAll()
        switch fault {
        case .tooMany: return answer(to: .tooManyWatchers(limit: configuration.watchersMax))
        case .store(let error):
            if error.code == .eventIndexCleared { meter.countClearedWatch() }
            return answer(to: error)
        }
    }

    // MARK: - Answers

    /// - Parameter start: describes the request, which may be another than one for keys.
    func answer(to outcome: Outcome, of start: RequestStart) -> Answer {
        body.removeAll()
        switch outcome {
        case .applied(.v2Event(let event), let at):
            if start.omitsNode {
                body.append(actionOf: event)
            } else {
                body.append(event: event, wallOffset: engine.wallOffset)
            }
            return .keys(event.status, storeIndex: event.index, at: at)
        case .applied(.v2Error(let error), _): return answer(to: error)
        case .applied(.v3, _), .applied(.v3Deferred, _), .applied(.v3Plain, _), .answered:
            return internalError()
        case .refused where start.kind.keysMethod == nil: return internalError()
        case .refused(let refusal):
            return keysError(.raftInternal, cause: refusal.description, index: 0)
        case .memberChange(let kind, let result): return answer(toChange: kind, result)
        case .readable: preconditionFailure("a write's outcome is not `.readable`")
        }
    }

    func answer(to error: StoreError) -> Answer {
        error.cause.withUnsafeBytes { cause in
            body.append(
                error: error.code, cause: ByteWriter.clientKey(cause), index: error.index)
        }
        return .keysError(error.code.status, storeIndex: error.index)
    }

    func answer(to fault: KeysError) -> Answer {
        var answer = keysError(fault.code, cause: fault.cause, index: 0)
        if let status = fault.status { answer.status = status }
        return answer
    }

    func keysError(_ code: ErrorCode, cause: String, index: UInt64) -> Answer {
        var cause = cause
        cause.withUTF8 { cause in
            body.append(error: code, cause: UnsafeRawBufferPointer(cause), index: index)
        }
        return .keysError(code.status, storeIndex: index)
    }
}

extension KeysMethod {
    init?(_ method: HTTPMethod) {
        switch method {
        case .GET: self = .get
        case .HEAD: self = .head
        case .PUT: self = .put
        case .POST: self = .post
        case .DELETE: self = .delete
        default: return nil
        }
    }
}

extension Event {
    /// 201 if the write made a node, 200 otherwise.
    fileprivate var status: Status {
        switch action {
        case .create: .created
        case .set: previousNode == nil ? .created : .ok
        default: .ok
        }
    }
}

internal import ClientPort
internal import RouteServer
internal import StateMachine
internal import HTTPServer
internal import MemberEngine
internal import V2Store
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import RaftModel

/// Carries out the decisions of a `RequestRouter`.
extension ClientServer {
    func handle(
        _ request: ClientRequest, by router: any RequestRouter, ticket: Ticket, isReadable: Bool
    ) -> Handling {
        guard let engine = engine.local else {
            preconditionFailure("client threads have no router")
        }
        engine.advance()
        switch router.route(RoutedRequest(request), engine) {
        case .member:
            return request.head.target.withUnsafeReadableBytes { line in
                handle(request, target: line, ticket: ticket, isReadable: isReadable)
            }
        case .keys(var target):
            return target.withUTF8 { line in
                handle(
                    request, target: UnsafeRawBufferPointer(line), ticket: ticket,
                    isReadable: isReadable)
            }
        case .page(let page): return .answer(answer(page))
        case .noSuchKey(let key):
            let index = engine.state.v2Store.currentIndex
            return .answer(keysError(.keyNotFound, cause: key, index: index))
        case .write(let writes, let page, let otherwise):
            guard let last = writes.last else { return .answer(answer(page)) }
            for write in writes.dropLast() { propose(write, ticket: .unanswered) }
            propose(last, ticket: ticket)
            return .pageAfterWrite(PageAfterWrite(success: page, failure: otherwise))
        }
    }

    func answer(to outcome: Outcome, _ pages: PageAfterWrite) -> Answer {
        body.removeAll()
        guard case .applied(.v2Event, _) = outcome else { return answer(pages.failure) }
        return answer(pages.success)
    }

    /// Makes the writes that the router wants after the writes of clients.
    func followUp(_ answers: [(Ticket, Outcome)], _ router: any RequestRouter) {
        guard let engine = engine.local else { return }
        for case (_, .applied(.v2Event(let event), _)) in answers {
            for write in router.writes(after: event, engine) {
                propose(write, ticket: .unanswered)
            }
        }
    }

    private func propose(_ write: RoutedWrite, ticket: Ticket) {
        var (path, value) = ("/1" + write.key, write.value ?? "")
        path.withUTF8 { path in
            value.withUTF8 { value in
                var view = RequestView()
                view.method = .put
                view.path = UnsafeRawBufferPointer(path)
                view.value = UnsafeRawBufferPointer(value)
                view.isDirectory = write.value == nil
                view.previousExists = write.mustExist
                propose(view, lifetime: write.timeToLive?.inNanoseconds, ticket: ticket)
            }
        }
    }

    private func answer(_ page: TextPage) -> Answer {
        body.append(text: page.body)
        var answer = Answer(page.status.status, .plainText)
        answer.extraLines = Array(page.headerLines.utf8)
        return answer
    }
}

/// The answers for a router's write: when it was applied, and when it was not.
struct PageAfterWrite {
    var success: TextPage
    var failure: TextPage
}

extension TextPage.Status {
    fileprivate var status: Status {
        switch self {
        case .ok: .ok
        case .badRequest: .badRequest
        case .notFound: .notFound
        case .methodNotAllowed: .methodNotAllowed
        case .serviceUnavailable: .serviceUnavailable
        }
    }
}

extension RoutedRequest {
    fileprivate init(_ request: ClientRequest) {
        let target = String(escapingTarget: request.head.target.readableBytesView)
        let mark = target.firstIndex(of: "?") ?? target.endIndex
        let form = request.facts.mediaType.isForm ? request.body : nil
        self.init(
            method: request.head.method.rawValue, path: String(target[..<mark]),
            query: String(target[mark...].dropFirst()),
            form: form.map { String(escapingTarget: $0.readableBytesView) } ?? "",
            host: HostNames.host(request.head.headers))
    }
}

internal import ClientPort
internal import Addresses
internal import Cluster
internal import HTTPServer
internal import MemberEngine
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import RaftModel
internal import RouteServer
internal import TextFormats

/// `POST`, `PUT` and `DELETE` below `/v2/members`. Source: `reference/client-api.md` §8.
///
/// The request itself is checked here, in the reference's order. Checks against the current members
/// follow when the conf change is applied, on all members alike.
extension ClientServer {
    /// - Parameters:
    ///   - rest: the path after `/v2/members`.
    ///   - isCurrent: whether the request has waited for a linearizable read. A member that lags
    ///     may not know that auth is on, or that the caller is root no longer.
    func changeMembers(
        _ request: ClientRequest, _ rest: UnsafeRawBufferPointer, ticket: Ticket, isCurrent: Bool
    ) -> Handling {
        if let instead = checkRoot(request, ticket: ticket) { return instead }
        do throws(MemberRequestError) {
            let change = try conf(request, rest)
            guard isCurrent else {
                if isForced(request) {
                    engine.readLinearizably(ticket: ticket)
                } else {
                    engine.readLinearizably(before: change, ticket: ticket)
                }
                return .waitsToRead()
            }
            engine.propose(change, isForced: isForced(request), ticket: ticket)
            return .proposed
        } catch {
            return .answer(answer(to: error))
        }
    }

    private func conf(
        _ request: ClientRequest, _ rest: UnsafeRawBufferPointer
    ) throws(MemberRequestError) -> ConfChange {
        switch request.head.method {
        case .POST:
            let urls = try peerURLs(request)
            let member = Member(
                added: urls, atUnixSeconds: WallClock.unixNanoseconds / 1_000_000_000)
            return ConfChange(
                kind: .add, member: member.id, context: MemberJSON.context(member))
        case .PUT:
            let id = try memberID(rest)
            var member = Member(id: id, peerURLs: try peerURLs(request).map(\.description))
            // An older etcd would list the learner as a voter otherwise.
            member.isEtcdLearner = engine.membership.isEtcdLearner(id)
            return ConfChange(kind: .update, member: id, context: MemberJSON.record(member))
        case .DELETE: return ConfChange(kind: .remove, member: try memberID(rest))
        default: preconditionFailure("the route table takes no other method")
        }
    }

    /// Whether the body has `"force":true`. Then the change is made without a check of the quorum.
    private func isForced(_ request: ClientRequest) -> Bool {
        guard let bytes = request.body, !request.isBodyTooLarge,
            let body = try? JSONValue(parsing: Array(bytes.readableBytesView))
        else { return false }
        return body["force"] == .bool(true)
    }

    /// - Parameter rest: is empty or begins with a slash.
    private func memberID(
        _ rest: UnsafeRawBufferPointer
    ) throws(MemberRequestError) -> MemberID {
        guard rest.count > 1 else { throw .noID }
        let text = String(decoding: rest.dropFirst(), as: UTF8.self)
        guard let id = MemberID(hex: text) else { throw .notAnID(text) }
        return id
    }

    private func peerURLs(
        _ request: ClientRequest
    ) throws(MemberRequestError) -> [EndpointURL] {
        guard request.facts.mediaType.isJSON else {
            throw .contentType(request.head.headers.first(name: "Content-Type") ?? "")
        }
        guard !request.isBodyTooLarge else { throw .bodyTooLarge }
        let bytes = request.body.map { Array($0.readableBytesView) } ?? []
        let texts: [String]
        do throws(JSONError) { texts = try MemberJSON.peerURLs(fromRequest: bytes) } catch {
            throw .json(error)
        }
        let urls: [EndpointURL]
        do throws(EndpointURLError) { urls = try EndpointURL.list(requested: texts) } catch {
            throw .url(error)
        }
        // An etcd 2.3 or a kvd before 0.3 cannot use such a URL. A cluster that has one has
        // neither.
        if let socket = urls.first(where: \.isUnixSocket),
            !engine.membership.listed.flatMap(\.peerURLs).contains(where: { $0.hasPrefix("unix") })
        {
            throw .url(EndpointURLError(code: .scheme, url: socket.description))
        }
        return urls
    }

    // MARK: - Answers

    private func answer(to fault: MemberRequestError) -> Answer {
        switch fault {
        case .noID:
            body.append("Method Not Allowed\n")
            var answer = Answer.page(.methodNotAllowed)
            answer.hasClusterID = true
            return answer
        case .notAnID(let text): return noSuchMember(text)
        case .contentType(let type):
            return message(
                text: "Bad Content-Type \(type), accept application/json",
                .json(.unsupportedMediaType))
        case .bodyTooLarge: return message("http: request body too large", .json(.badRequest))
        case .json(let error) where error.code == .unexpectedEnd:
            return message("unexpected end of JSON input", .json(.badRequest))
        case .json(let error): return message(text: "\(error)", .json(.badRequest))
        case .url(let error): return message(text: "\(error)", .json(.badRequest))
        }
    }

    private func noSuchMember(_ text: String) -> Answer {
        message(text: "No such member: \(text)", .json(.notFound))
    }

    /// The answer to a conf change.
    func answer(
        toChange kind: ConfChange.Kind, _ result: Result<Membership.Effect, MemberChangeError>
    ) -> Answer {
        switch result {
        case .success(.added(let member)):
            body.append(MemberJSON.clientMember(member))
            return .json(.created)
        case .success:
            var answer = Answer(.noContent, nil)
            answer.hasClusterID = true
            return answer
        case .failure(.membership(let error)): return answer(to: error, of: kind)
        case .failure(.unreachable) where kind == .add:
            return message(
                "etcdserver: unhealthy cluster. Remove the unreachable members before you add one",
                .json(.conflict))
        case .failure(.unreachable(let missing, let count)):
            return message(text: refusal(missing, of: count), .json(.conflict))
        case .failure(.tooFewStarted) where kind == .remove && engine.membership.needsItsOnlyVoter:
            return message(
                "etcdserver: the only voter cannot be removed before a learner has become a voter",
                .json(.conflict))
        case .failure(.refused), .failure(.tooFewStarted): return internalError()
        }
    }

    private func answer(to error: MembershipError, of kind: ConfChange.Kind) -> Answer {
        switch error.code {
        case .idExists, .peerURLExists:
            return message(text: "etcdserver: \(error.etcdText)", .json(.conflict))
        case .idNotFound: return noSuchMember("\(error.id)")
        case .idRemoved where kind == .remove:
            return message(text: "Member permanently removed: \(error.id)", .json(.gone))
        case .idRemoved, .unreadableContext, .tooManyLearners: return internalError()
        }
    }

    private func refusal(_ missing: [Member], of count: Int) -> String {
        let names = missing.map { $0.name.isEmpty ? "\($0.id)" : "\($0.name) (\($0.id))" }
        return
            "etcdserver: this would leave the quorum to members that cannot be reached: of the "
            + "\(count) that would be left, \(names.joined(separator: ", ")) cannot. Start or "
            + "remove those first; a body of {\"force\":true} overrides this check"
    }

    func internalError() -> Answer {
        message("Internal Server Error", .json(.internalServerError))
    }
}

/// Why a request to change the members is malformed.
enum MemberRequestError: Error {
    /// A PUT or DELETE without an id.
    case noID
    case notAnID(String)
    case contentType(String)
    case bodyTooLarge
    case json(JSONError)
    case url(EndpointURLError)
}

internal import ClientPort
internal import Cluster
internal import HTTPServer
internal import MemberEngine
internal import NIOHTTP1
internal import RaftModel
internal import RouteServer
internal import StateMachine

/// The members of the cluster, and their version. Source: `reference/client-api.md` §8 and §10.
extension ClientServer {
    func members(
        _ request: ClientRequest, _ target: RequestTarget, ticket: Ticket, isReadable: Bool
    ) -> Handling {
        let rest = UnsafeRawBufferPointer(rebasing: target.path["/v2/members".utf8.count...])
        guard request.head.method != .GET else { return .answer(listing(rest)) }
        return changeMembers(request, rest, ticket: ticket, isCurrent: isReadable)
    }

    private func listing(_ rest: UnsafeRawBufferPointer) -> Answer {
        if rest.isEmpty || ByteSearch.equal(rest, "/") {
            body.append(MemberJSON.clientList(engine.membership.listed))
            return .json(.ok)
        }
        guard ByteSearch.equal(rest, "/leader") else {
            return message("Not found", .json(.notFound))
        }
        guard let leader = engine.membership[engine.leader] else {
            return message("During election", .json(.serviceUnavailable))
        }
        body.append(MemberJSON.clientMember(leader))
        return .json(.ok)
    }

    /// Patroni's client of the v3 API refuses an etcd 2, so it could never make the first v3 write.
    /// Unlike the clients of the v2 API, it sends this request with a body.
    func version(_ request: ClientRequest) -> Answer {
        let isForV3 = engine.v3Outline.isOn || request.body != nil
        let form = shared.mode.versionForm(usesV3: isForV3)
        let versions = form.versions(cluster: engine.clusterVersion)
        body.append(MemberVersions.json(server: versions.server, cluster: versions.cluster))
        return Answer(.ok, .json)
    }

    /// All client URLs, for old clients.
    func machines() -> Answer {
        body.append(text: engine.membership.clientURLs.joined(separator: ", "))
        return Answer(.ok, .plainText)
    }

    func message(_ text: StaticString, _ answer: Answer) -> Answer {
        body.append(message: text)
        return answer
    }

    /// For a text that may need escaping.
    func message(text: String, _ answer: Answer) -> Answer {
        body.append(jsonMessage: text)
        return answer
    }
}

extension ByteWriter {
    /// `{"message":…}`, the errors of all APIs but keys.
    ///
    /// - Parameter text: needs no escaping.
    mutating func append(message text: StaticString) {
        append("{\"message\":\"")
        append(text)
        append("\"}")
    }
}

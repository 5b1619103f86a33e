internal import Cluster
internal import NIOCore
internal import NIOHTTP1
internal import ProtoWire
internal import RaftModel

/// The routes of the peer port, with their checks in etcd's order.
extension PeerServerConnection {
    static func plan(
        _ head: HTTPRequestHead, _ rules: Rules, _ standing: (MemberID) -> PeerStanding
    ) -> Plan {
        let path = head.uri.prefix { $0 != "?" }
        switch path {
        case "/raft":
            guard head.method == .POST else { return .refuse(.methodNotAllowed(.POST)) }
            return planMessage(head, rules)
        case _ where path == SnapshotTransfer.path:
            if head.method == .GET, rules.features.contains(.snapshots) {
                return .snapshotOffset(String(head.uri.dropFirst(path.count + 1)))
            }
            guard head.method == .POST else { return .refuse(.methodNotAllowed(.POST)) }
            return planSnapshot(head, rules)
        case _ where path.hasPrefix("/raft/stream/"):
            guard head.method == .GET else { return .refuse(.methodNotAllowed(.GET)) }
            return planStream(head, path, rules, standing)
        case "/raft/probing":
            return planGet(head, .probing(wantsStatus: head.uri.hasSuffix("?status")))
        case "/raft/traffic" where head.uri.hasSuffix("?\(rules.cluster)"):
            return planGet(head, .traffic)
        case "/members": return planGet(head, .members)
        case "/version": return planGet(head, .version)
        case _ where path == SnapshotTransfer.etcdPath && rules.isBesideEtcd3:
            guard head.method == .POST else { return .refuse(.methodNotAllowed(.POST)) }
            return refusal(head.headers, rules).map { .refuse(withCluster($0, rules)) }
                ?? .snapshot(
                    SnapshotRequest(bodyBytes: 0, identity: "", offset: 0, isOfEtcd3: true))
        default:
            if rules.isBesideEtcd3, let call = EtcdCall(path: path) {
                return plan(call, head, rules)
            }
            return .refuse(.error(.notFound, "404 page not found"))
        }
    }

    private static func plan(_ call: EtcdCall, _ head: HTTPRequestHead, _ rules: Rules) -> Plan {
        guard head.method == call.method else { return .refuse(.methodNotAllowed(call.method)) }
        if let cluster = head.headers.first(name: PeerHeader.cluster), cluster != "\(rules.cluster)"
        {
            return .refuse(.error(.preconditionFailed, "cluster ID mismatch"))
        }
        var call = call
        call.token = head.headers.first(name: "Authorization")
        return .etcd(call)
    }

    private static func planGet(_ head: HTTPRequestHead, _ plan: Plan) -> Plan {
        head.method == .GET ? plan : .refuse(.methodNotAllowed(.GET))
    }

    private static func planMessage(_ head: HTTPRequestHead, _ rules: Rules) -> Plan {
        if let refusal = refusal(head.headers, rules) {
            return .refuse(withCluster(refusal, rules))
        }
        return .message(PeerCaller(head.headers))
    }

    private static func planSnapshot(_ head: HTTPRequestHead, _ rules: Rules) -> Plan {
        if let refusal = refusal(head.headers, rules) {
            return .refuse(withCluster(refusal, rules))
        }
        guard rules.features.contains(.snapshots),
            let length = head.headers.first(name: "Content-Length").flatMap({ Int($0) }),
            length > 8
        else {
            return .refuse(withCluster(.error(.badRequest, "Content-Length is missing"), rules))
        }
        let offset = head.headers.first(name: SnapshotTransfer.offsetHeader) ?? "0"
        guard let offset = Int(offset), offset >= 0,
            !length.addingReportingOverflow(offset).overflow
        else {
            return .refuse(
                withCluster(
                    .error(.badRequest, "\(SnapshotTransfer.offsetHeader) is invalid"), rules))
        }
        return .snapshot(
            SnapshotRequest(
                bodyBytes: length,
                identity: head.headers.first(name: SnapshotTransfer.identityHeader) ?? "",
                offset: offset))
    }

    private static func planStream(
        _ head: HTTPRequestHead, _ path: Substring, _ rules: Rules,
        _ standing: (MemberID) -> PeerStanding
    ) -> Plan {
        func refuse(_ status: HTTPResponseStatus, _ text: String) -> Plan {
            .refuse(withVersion(.error(status, text), rules))
        }
        if let refusal = refusal(head.headers, rules) {
            return .refuse(withVersion(refusal, rules))
        }
        let parts = path.dropFirst("/raft/stream/".count)
            .split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, let kind = StreamKind(rawValue: String(parts[0])) else {
            return refuse(.notFound, "invalid path")
        }
        guard let peer = MemberID(hex: parts[1]) else { return refuse(.notFound, "invalid from") }
        let caller = PeerCaller(head.headers)
        switch standing(peer) {
        case .removed: return refuse(.gone, "removed member")
        case .unknown:
            let response = withVersion(.error(.notFound, "error sender not found"), rules)
            let named = PeerCaller(member: peer, features: caller.features, urls: caller.urls)
            return peer == rules.local ? .refuse(response) : .refuseUnknown(named, response)
        case .member: break
        }
        let target = head.headers.first(name: PeerHeader.to) ?? ""
        guard MemberID(hex: target) == rules.local else {
            return refuse(.preconditionFailed, "to field mismatch")
        }
        return .stream(
            StreamRequest(
                kind: kind, peer: peer, caller: caller,
                response: withVersion(PeerResponse(.ok), rules)))
    }

    /// The first two checks of every request to `/raft…`.
    private static func refusal(_ headers: HTTPHeaders, _ rules: Rules) -> PeerResponse? {
        let result = rules.compatibility.check(
            version: headers.first(name: PeerHeader.version),
            minimumClusterVersion: headers.first(name: PeerHeader.minimumVersion))
        guard result == .compatible else {
            return .error(.preconditionFailed, "incompatible version")
        }
        guard headers.first(name: PeerHeader.cluster) == "\(rules.cluster)" else {
            return .error(.preconditionFailed, "cluster ID mismatch")
        }
        return nil
    }

    /// The message of a POST. Can be called on any thread.
    static func decode(_ body: ByteBuffer) -> Message? {
        body.withUnsafeReadableBytes { bytes in try? Message.decode(bytes) }
    }

    /// Accepts or refuses the message of a POST; nil if the body is no message.
    static func answer(
        _ message: Message?, from caller: PeerCaller, _ answer: Answer, _ rules: Rules,
        _ standing: (MemberID) -> PeerStanding
    ) -> Action {
        var answer = answer
        func refuse(_ response: PeerResponse) -> Action {
            answer.response = withCluster(response, rules)
            return .answer(answer)
        }
        guard let message else {
            return refuse(.error(.badRequest, "error unmarshaling raft message"))
        }
        answer.response = withCluster(PeerResponse(.noContent), rules)
        switch MessageCheck.check(message, local: rules.local, peer: nil) {
        case .ignore: return .answer(answer)
        case .refuse(.addressedTo):
            return refuse(.error(.preconditionFailed, "to field mismatch"))
        case .refuse:
            return refuse(.error(.internalServerError, "error processing raft message"))
        case .deliver: break
        }
        guard standing(message.from) != .removed else { return refuse(.removedSender) }
        return .deliver(message, caller, answer)
    }

    private static func withCluster(_ response: PeerResponse, _ rules: Rules) -> PeerResponse {
        var response = response
        response.headers.append((PeerHeader.cluster, "\(rules.cluster)"))
        if !rules.features.isEmpty {
            response.headers.append((PeerFeatures.headerName, rules.features.header))
        }
        return response
    }

    static func withVersion(_ response: PeerResponse, _ rules: Rules) -> PeerResponse {
        var response = withCluster(response, rules)
        response.headers.append((PeerHeader.version, "\(rules.compatibility.local)"))
        return response
    }
}

extension PeerResponse {
    /// The answer of etcd 2.0 to 2.2 to a removed member, which makes it stop.
    static var removedSender: PeerResponse {
        let text = "{\"message\":\"cannot process message from removed member\"}"
        return PeerResponse(
            .forbidden, headers: [("Content-Type", "application/json")], body: Array(text.utf8))
    }
}

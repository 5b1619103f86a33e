import PeerTransport
import StateMachine
import TextFormats

/// The bodies of `/members/hashkv`.
///
///     {"revision":7} ─▶ {"header":{"revision":9},"hash":1084519789,"compact_revision":-1}
///
/// A kvd adds `"unconfirmed":true` to its request, which an etcd ignores. A response can have an
/// `AuthDigest` in `"auth"`, and a `MembersDigest` in `"members"`.
extension KeyHash {
    /// Returns nil for a refusal. etcd leaves zeros out.
    init?(_ response: EtcdCall.Response?) {
        guard let response, response.status == 200,
            let object = try? JSONValue(parsing: response.body),
            let hash = (try? object.unsigned("hash")).flatMap({ UInt32(exactly: $0) }),
            let newest = try? object["header"]?.unsigned("revision")
        else { return nil }
        // The only negative one is -1.
        let compacted = (try? object.unsigned("compact_revision")).flatMap { Int64(exactly: $0) }
        self.init(hash, compactRevision: compacted ?? -1, newestRevision: Int64(clamping: newest))
        auth = (try? object.string("auth")).flatMap { AuthDigest(text: $0) }
        members = (try? object.string("members")).flatMap { MembersDigest(text: $0) }
    }

    static func call(at revision: Int64) -> EtcdCall {
        EtcdCall(.hashKV, body: Array("{\"revision\":\(revision),\"unconfirmed\":true}".utf8))
    }

    /// Returns nil if the body is malformed.
    static func request(in call: EtcdCall) -> (revision: Int64, isOfKvd: Bool)? {
        guard let object = try? JSONValue(parsing: call.body),
            let revision = (try? object.unsigned("revision")).flatMap({ Int64(exactly: $0) })
        else { return nil }
        return (revision, object["unconfirmed"] == .bool(true))
    }

    func response(at revision: Int64, newest: Int64) -> EtcdCall.Response {
        var (header, object) = (JSONObject(), JSONObject())
        header.number("revision", newest)
        object.object("header", header)
        object.number("hash", hash)
        object.number("compact_revision", compactRevision)
        object.number("hash_revision", revision)
        if let auth { object.string("auth", auth.text) }
        if let members { object.string("members", members.text) }
        return EtcdCall.Response(200, object.bytes)
    }
}

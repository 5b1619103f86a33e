import PeerTransport
import TextFormats

/// A hash of the v3 keys, as `/members/hashkv` tells it. Two can be compared if they are of one
/// revision and have the same `compactRevision`.
///
///     {"revision":7} ─▶ {"header":{"revision":9},"hash":1084519789,"compact_revision":-1}
struct KeyHash: Sendable {
    let hash: UInt32
    let compactRevision: Int64

    init(hash: UInt32, compactRevision: Int64) {
        (self.hash, self.compactRevision) = (hash, compactRevision)
    }

    /// Returns nil for a refusal. etcd leaves zeros out.
    init?(_ response: EtcdCall.Response?) {
        guard let response, response.status == 200,
            let object = try? JSONValue(parsing: response.body),
            let hash = (try? object.unsigned("hash")).flatMap({ UInt32(exactly: $0) })
        else { return nil }
        // The only negative one is -1.
        let compacted = (try? object.unsigned("compact_revision")).flatMap { Int64(exactly: $0) }
        self.init(hash: hash, compactRevision: compacted ?? -1)
    }

    static func call(at revision: Int64) -> EtcdCall {
        EtcdCall(.hashKV, body: Array("{\"revision\":\(revision)}".utf8))
    }

    /// Returns nil if the body is malformed.
    static func revision(in call: EtcdCall) -> Int64? {
        (try? JSONValue(parsing: call.body).unsigned("revision")).flatMap { Int64(exactly: $0) }
    }

    /// - Parameter newest: the member's present revision.
    func response(at revision: Int64, newest: Int64) -> EtcdCall.Response {
        var (header, object) = (JSONObject(), JSONObject())
        header.number("revision", newest)
        object.object("header", header)
        object.number("hash", hash)
        object.number("compact_revision", compactRevision)
        object.number("hash_revision", revision)
        return EtcdCall.Response(200, object.bytes)
    }
}

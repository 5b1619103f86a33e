/// An unmodified response of the keys API, for programs that print it.
package struct KeysAnswer: Sendable {
    package let action: String
    package let node: KVClient.Node
    package let previousNode: KVClient.Node?
    /// 0 if the response has no index header.
    package let storeIndex: UInt64

    /// Returns nil if the body is not a keys API response.
    package init?(_ answer: HTTPAnswer) {
        guard let body = KeysBody(answer.body) else { return nil }
        (action, node, previousNode) = (body.action.rawValue, body.node, body.prevNode)
        storeIndex = answer.headers["X-Etcd-Index"].flatMap { UInt64($0) } ?? 0
    }

    /// Returns the text of an error; nil if the body is not a JSON object.
    package static func error(_ body: [UInt8]) -> String? {
        struct Lenient: Decodable {
            var errorCode: Int?
            var message: String?
            var cause: String?
            var index: UInt64?
        }
        guard let error = JSON.decode(Lenient.self, body) else { return nil }
        return EtcdError(
            code: EtcdError.Code(rawValue: error.errorCode ?? 0), message: error.message ?? "",
            cause: error.cause ?? "", index: error.index ?? 0
        ).description
    }
}

internal import TextFormats

/// A key below a token, as the server returned it.
struct RegistryNode: Equatable, Sendable {
    /// The whole key. The part before the token depends on the service.
    var key: String
    var value: String
    var createdIndex: UInt64
    var modifiedIndex: UInt64

    /// The key's last component, the member's id.
    var name: String { key.split(separator: "/").last.map(String.init) ?? "" }

    /// Whether the key is a member's: directly below the token, and not beginning with `_`.
    func isMember(ofToken token: String) -> Bool {
        let parts = key.split(separator: "/")
        return parts.count >= 2 && parts[parts.count - 2] == token && !name.hasPrefix("_")
    }
}

/// A discovery server's answer, parsed without trusting it.
enum RegistryAnswer: Equatable, Sendable {
    case node(action: String, RegistryNode, children: [RegistryNode], storeIndex: UInt64)
    /// The server ended a watch without an event.
    case nothing
    /// An error of the keys API.
    case refusal(code: UInt64, message: String, cause: String, index: UInt64)
    /// A temporary failure, with its reason.
    case unavailable(String)
    /// The answer is not from a keys API.
    case unknown(String)

    init(status: Int, storeIndex: String?, body: [UInt8]) {
        if status == 200, body.allSatisfy(\.isSpace) {
            self = .nothing
            return
        }
        let json = try? JSONValue(parsing: body)
        if let json, let read = try? Self.read(json, storeIndex: storeIndex) {
            if case .refusal(let code, let message, let cause, _) = read, status >= 500 {
                self = .unavailable("status \(status): \(code): \(message) (\(cause))")
            } else {
                self = read
            }
            return
        }
        self = status >= 500 ? .unavailable("status \(status)") : .unknown("status \(status)")
    }

    private static func read(
        _ json: JSONValue, storeIndex: String?
    ) throws(JSONError) -> RegistryAnswer? {
        if json["errorCode"] != nil {
            return .refusal(
                code: try json.unsigned("errorCode"), message: try json.string("message"),
                cause: try json.string("cause"), index: try json.unsigned("index"))
        }
        guard let field = json["node"], case .string? = field["key"] else { return nil }
        var children: [RegistryNode] = []
        if case .array(let nodes)? = field["nodes"] {
            for child in nodes { children.append(try node(child)) }
        }
        return .node(
            action: try json.string("action"), try node(field), children: children,
            storeIndex: storeIndex.flatMap { UInt64($0) } ?? 0)
    }

    private static func node(_ json: JSONValue) throws(JSONError) -> RegistryNode {
        RegistryNode(
            key: try json.string("key"), value: try json.string("value"),
            createdIndex: try json.unsigned("createdIndex"),
            modifiedIndex: try json.unsigned("modifiedIndex"))
    }
}

extension UInt8 {
    fileprivate var isSpace: Bool { self == 0x20 || (0x09...0x0D).contains(self) }
}

/// Why a call of a ``KVClient`` failed.
public enum KVClientError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The keys API refused the request. ``EtcdError/code`` says why.
    case etcd(EtcdError)
    /// The members, users or roles API refused the request. These APIs report an HTTP status
    /// instead of an error code.
    case refused(status: Int, message: String)
    /// No member could be reached, so nothing was done.
    case unreachable([EndpointFailure])
    /// The connection was lost during a write, which may or may not have been applied. Read the key
    /// before you retry a write that must not happen twice.
    case outcomeUnknown(EndpointFailure)
    /// The response is not one of kvd or etcd. Check that the URL points to a client port.
    case notEtcd(EndpointFailure)
    /// The configuration or an argument cannot be used. Nothing was sent.
    case configuration(String)
    /// The task that waited for the response was cancelled.
    case cancelled

    public var description: String {
        switch self {
        case .etcd(let error): "\(error)"
        case .refused(let status, let message): message.isEmpty ? "HTTP status \(status)" : message
        case .unreachable(let failures):
            "no member can be reached: \(failures.map(\.description).joined(separator: "; "))"
        case .outcomeUnknown(let failure): "the write may or may not be applied: \(failure)"
        case .notEtcd(let failure): "not an etcd v2 API: \(failure)"
        case .configuration(let text): text
        case .cancelled: "cancelled"
        }
    }

    /// The code of an error of the keys API; nil for all others.
    public var code: EtcdError.Code? {
        guard case .etcd(let error) = self else { return nil }
        return error.code
    }
}

/// The reason why a request to one member failed.
public struct EndpointFailure: Equatable, Sendable, CustomStringConvertible {
    public let endpoint: String
    public let reason: String

    package init(_ endpoint: String, _ reason: String) {
        (self.endpoint, self.reason) = (endpoint, reason)
    }

    public var description: String { "\(endpoint): \(reason)" }
}

internal import V3Model

/// Why a call of ``KVClient/V3`` failed.
public enum V3ClientError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The cluster refused the call, so nothing was done.
    case refused(Status)
    /// No member could serve the call, so nothing was done.
    case unreachable([EndpointFailure])
    /// A write lost its connection or timed out, and may still be applied. Read the key before you
    /// retry a write that must not happen twice.
    case outcomeUnknown(EndpointFailure)
    /// The server does not serve the v3 API as JSON.
    case notEtcd(EndpointFailure)
    /// The task that waited for the response was cancelled.
    case cancelled

    /// A refusal as the server sent it.
    public struct Status: Hashable, Sendable {
        /// The status code of gRPC.
        public let code: Int
        public let message: String

        public init(code: Int, message: String) { (self.code, self.message) = (code, message) }

        init(_ error: V3Error) { self.init(code: Int(error.code), message: error.message) }

        /// A compaction has dropped the revision.
        public static let compacted = Status(.compacted)
        public static let futureRevision = Status(.futureRevision)
        /// The lease has expired, was revoked, or never existed.
        public static let leaseNotFound = Status(.leaseNotFound)
        public static let permissionDenied = Status(.permissionDenied)
        /// The user or the password is wrong.
        public static let authenticationFailed = Status(.authFailed)
        /// Auth is on, and the client has no credentials.
        public static let userNameEmpty = Status(.userNameEmpty)
        /// The store has reached its quota.
        public static let noSpace = Status(.noSpace)
        public static let requestTooLarge = Status(.requestTooLarge)
    }

    /// The status of a refusal; nil for all other errors.
    public var status: Status? {
        guard case .refused(let status) = self else { return nil }
        return status
    }

    public var description: String {
        switch self {
        case .refused(let status): status.message
        case .unreachable(let failures): KVClientError.unreachable(failures).description
        case .outcomeUnknown(let failure): KVClientError.outcomeUnknown(failure).description
        case .notEtcd(let failure): "not an etcd v3 API: \(failure)"
        case .cancelled: "cancelled"
        }
    }
}

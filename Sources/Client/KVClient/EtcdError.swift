/// An error of the keys API, as the server sent it.
public struct EtcdError: Error, Equatable, Sendable, Codable, CustomStringConvertible {
    /// etcd's number for the kind of error.
    public struct Code: RawRepresentable, Hashable, Sendable, Codable {
        public let rawValue: Int
        public init(rawValue: Int) { self.rawValue = rawValue }

        public static let keyNotFound = Code(rawValue: 100)
        public static let compareFailed = Code(rawValue: 101)
        public static let notAFile = Code(rawValue: 102)
        public static let notADirectory = Code(rawValue: 104)
        public static let keyExists = Code(rawValue: 105)
        public static let rootIsReadOnly = Code(rawValue: 107)
        public static let directoryNotEmpty = Code(rawValue: 108)
        public static let unauthorized = Code(rawValue: 110)
        public static let previousValueRequired = Code(rawValue: 201)
        public static let invalidTTL = Code(rawValue: 202)
        public static let invalidIndex = Code(rawValue: 203)
        public static let invalidField = Code(rawValue: 209)
        public static let invalidForm = Code(rawValue: 210)
        /// The cluster did not reach consensus in time. A write may still be applied.
        public static let raftInternal = Code(rawValue: 300)
        /// The history does not go back to the index that a watch asked for.
        public static let eventIndexCleared = Code(rawValue: 401)
    }

    public let code: Code
    public let message: String
    /// The path, or the comparison, that failed.
    public let cause: String
    /// The store's index; 0 if the request was refused before it reached the store.
    public let index: UInt64

    public init(code: Code, message: String, cause: String = "", index: UInt64 = 0) {
        (self.code, self.message, self.cause, self.index) = (code, message, cause, index)
    }

    private enum CodingKeys: String, CodingKey {
        case code = "errorCode"
        case message, cause, index
    }

    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        code = Code(rawValue: try fields.decode(Int.self, forKey: .code))
        message = try fields.decodeIfPresent(String.self, forKey: .message) ?? ""
        cause = try fields.decodeIfPresent(String.self, forKey: .cause) ?? ""
        index = try fields.decodeIfPresent(UInt64.self, forKey: .index) ?? 0
    }

    /// The error in etcdctl's format.
    public var description: String { "\(code.rawValue): \(message) (\(cause)) [\(index)]" }
}

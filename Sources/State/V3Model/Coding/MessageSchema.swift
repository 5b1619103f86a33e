/// The fields of a message, for code that handles all messages alike.
package struct MessageSchema: Sendable {
    package enum Kind: Sendable {
        case int64, uint64, uint32, bool, bytes, string
        /// The names in the order of their values.
        case enumeration([String])
        case message(any WireMessage.Type)
    }

    package enum Occurrence: Sendable {
        case single, repeated
        /// A member of the message's `oneof`. It is written even if it is zero.
        case choice
    }

    package struct Field: Sendable {
        package let number: Int
        /// As in etcd's schema, such as `range_end` or `grantedTTL`.
        package let name: String
        package let kind: Kind
        package let occurrence: Occurrence
    }

    package let fields: [Field]
}

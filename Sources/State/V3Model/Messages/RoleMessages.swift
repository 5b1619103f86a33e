package struct Permission: WireMessage {
    package enum Access: Int32, WireEnum {
        case read, write, readWrite
        case unknown = -1

        package static let names = ["READ", "WRITE", "READWRITE"]
    }

    package var permType: Access
    package var key: [UInt8]
    package var rangeEnd: [UInt8]

    package init(permType: Access = .read, key: [UInt8] = [], rangeEnd: [UInt8] = []) {
        self.permType = permType
        self.key = key
        self.rangeEnd = rangeEnd
    }

    package init() { self.init(permType: .read) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "permType", &permType)
        fields.field(2, "key", &key)
        fields.field(3, "range_end", &rangeEnd)
    }
}

/// A role as it is stored.
package struct Role: WireMessage {
    package var name: [UInt8]
    package var keyPermission: [Permission]

    package init(name: [UInt8] = [], keyPermission: [Permission] = []) {
        self.name = name
        self.keyPermission = keyPermission
    }

    package init() { self.init(name: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "keyPermission", repeated: &keyPermission)
    }
}

package struct AuthRoleAddRequest: WireMessage {
    package var name: String

    package init(name: String = "") {
        self.name = name
    }

    package init() { self.init(name: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
    }
}

package struct AuthRoleGetRequest: WireMessage {
    package var role: String

    package init(role: String = "") {
        self.role = role
    }

    package init() { self.init(role: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "role", &role)
    }
}

package struct AuthRoleGetResponse: WireMessage {
    package var header: ResponseHeader
    package var perm: [Permission]

    package init(header: ResponseHeader = ResponseHeader(), perm: [Permission] = []) {
        self.header = header
        self.perm = perm
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "perm", repeated: &perm)
    }
}

package struct AuthRoleDeleteRequest: WireMessage {
    package var role: String

    package init(role: String = "") {
        self.role = role
    }

    package init() { self.init(role: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "role", &role)
    }
}

package struct AuthRoleGrantPermissionRequest: WireMessage {
    package var name: String
    package var perm: Permission?

    package init(name: String = "", perm: Permission? = nil) {
        self.name = name
        self.perm = perm
    }

    package init() { self.init(name: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "perm", optional: &perm)
    }
}

package struct AuthRoleRevokePermissionRequest: WireMessage {
    package var role: String
    package var key: [UInt8]
    package var rangeEnd: [UInt8]

    package init(role: String = "", key: [UInt8] = [], rangeEnd: [UInt8] = []) {
        self.role = role
        self.key = key
        self.rangeEnd = rangeEnd
    }

    package init() { self.init(role: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "role", &role)
        fields.field(2, "key", &key)
        fields.field(3, "range_end", &rangeEnd)
    }
}

package struct AuthRoleListResponse: WireMessage {
    package var header: ResponseHeader
    package var roles: [String]

    package init(header: ResponseHeader = ResponseHeader(), roles: [String] = []) {
        self.header = header
        self.roles = roles
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "roles", repeated: &roles)
    }
}

package typealias AuthRoleListRequest = EmptyMessage
package typealias AuthRoleAddResponse = HeaderResponse
package typealias AuthRoleDeleteResponse = HeaderResponse
package typealias AuthRoleGrantPermissionResponse = HeaderResponse
package typealias AuthRoleRevokePermissionResponse = HeaderResponse

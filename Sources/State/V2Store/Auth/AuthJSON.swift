package import TextFormats

/// Auth entries and requests as JSON, with etcd's field names and order.
///
/// Decodes as Go fills a struct: absent and null fields keep their default, letter case in field
/// names is ignored, and so are unknown fields. Bytes after a request's document are ignored, too.
enum AuthJSON {
    static func strings(_ value: JSONValue, _ key: String) throws(JSONError) -> [[UInt8]]? {
        guard let list = value[key] else { return nil }
        let wrong = JSONError(.wrongType(expected: "a list of strings", field: key), at: 0)
        guard case .array(let elements) = list else { throw wrong }
        var texts: [[UInt8]] = []
        for element in elements {
            switch element {
            case .string(let text): texts.append(Array(text.utf8))
            case .null: texts.append([])
            default: throw wrong
            }
        }
        return texts
    }

    static func permissions(_ value: JSONValue, _ key: String) throws(JSONError) -> Permissions? {
        guard let object = try object(value, key) else { return nil }
        guard let keys = try self.object(object, "kv") else { return Permissions() }
        return Permissions(read: try strings(keys, "read"), write: try strings(keys, "write"))
    }

    /// Returns a field that must be an object, or nil if it is absent.
    private static func object(_ value: JSONValue, _ key: String) throws(JSONError) -> JSONValue? {
        guard let field = value[key] else { return nil }
        guard case .object = field else {
            throw JSONError(.wrongType(expected: "an object", field: key), at: 0)
        }
        return field
    }

    /// Parses a request's document: an object, or null, which counts as an empty one.
    static func requestObject(_ body: [UInt8]) throws(JSONError) -> JSONValue {
        let value = try JSONValue(parsingFirstOf: body)
        switch value {
        case .object, .null: return value
        default: throw notAnObject
        }
    }

    static func entryObject(_ bytes: [UInt8]) throws(JSONError) -> JSONValue {
        let value = try JSONValue(parsing: bytes)
        guard case .object = value else { throw notAnObject }
        return value
    }

    private static var notAnObject: JSONError {
        JSONError(.wrongType(expected: "an object", field: ""), at: 0)
    }
}

extension JSONText {
    /// Lossless, because text decoded from JSON is valid UTF-8.
    fileprivate mutating func string(_ bytes: [UInt8]) {
        string(String(decoding: bytes, as: UTF8.self))
    }

    fileprivate mutating func strings(orNull list: [[UInt8]]?) {
        guard let list else { return raw("null") }
        strings(list.map { String(decoding: $0, as: UTF8.self) })
    }

    fileprivate mutating func permissions(_ permissions: Permissions) {
        raw("{\"kv\":{\"read\":")
        strings(orNull: permissions.read)
        raw(",\"write\":")
        strings(orNull: permissions.write)
        raw("}}")
    }

    fileprivate mutating func role(_ role: Role) {
        raw("{\"role\":")
        string(role.name)
        raw(",\"permissions\":")
        permissions(role.permissions)
        if let grant = role.grant {
            raw(",\"grant\":")
            permissions(grant)
        }
        if let revoke = role.revoke {
            raw(",\"revoke\":")
            permissions(revoke)
        }
        raw("}")
    }

    /// - Parameter roles: the field is left out if there are none.
    fileprivate mutating func user(_ name: [UInt8], _ roles: [Role]) {
        raw("{\"user\":")
        string(name)
        if !roles.isEmpty {
            raw(",\"roles\":[")
            for (offset, role) in roles.enumerated() {
                if offset > 0 { raw(",") }
                self.role(role)
            }
            raw("]")
        }
        raw("}")
    }
}

// MARK: - Entries

extension User {
    package init(entry bytes: [UInt8]) throws(JSONError) {
        let value = try AuthJSON.entryObject(bytes)
        self.init(
            name: Array(try value.string("user").utf8),
            passwordHash: Array(try value.string("password").utf8),
            roles: try AuthJSON.strings(value, "roles"))
    }

    package var entry: [UInt8] { json(withHash: true) }

    /// The answer to a change: without the password's hash.
    var answer: [UInt8] { json(withHash: false) }

    private func json(withHash: Bool) -> [UInt8] {
        var json = JSONText()
        json.raw("{\"user\":")
        json.string(name)
        if withHash, !passwordHash.isEmpty {
            json.raw(",\"password\":")
            json.string(passwordHash)
        }
        json.raw(",\"roles\":")
        json.strings(orNull: roles)
        json.raw("}")
        return json.bytes
    }
}

extension Role {
    package init(entry bytes: [UInt8]) throws(JSONError) {
        try self.init(AuthJSON.entryObject(bytes))
    }

    fileprivate init(_ value: JSONValue) throws(JSONError) {
        self.init(
            name: Array(try value.string("role").utf8),
            permissions: try AuthJSON.permissions(value, "permissions") ?? Permissions(),
            grant: try AuthJSON.permissions(value, "grant"),
            revoke: try AuthJSON.permissions(value, "revoke"))
    }

    package var json: [UInt8] {
        var json = JSONText()
        json.role(self)
        return json.bytes
    }
}

// MARK: - Requests and answers

extension UserRequest {
    package init(body: [UInt8]) throws(AuthError) {
        guard String(validating: body, as: UTF8.self) != nil else { throw .notUTF8 }
        do throws(JSONError) {
            let value = try AuthJSON.requestObject(body)
            name = Array(try value.string("user").utf8)
            password = Array(try value.string("password").utf8)
            roles = try AuthJSON.strings(value, "roles")
            grant = try AuthJSON.strings(value, "grant")
            revoke = try AuthJSON.strings(value, "revoke")
        } catch {
            throw .notJSON
        }
    }
}

extension Role {
    package init(body: [UInt8]) throws(AuthError) {
        do throws(JSONError) { try self.init(AuthJSON.requestObject(body)) } catch {
            throw .notJSON
        }
    }
}

extension AuthDirectory {
    /// Returns the body of `GET` for one user, with its roles in full. Throws if a role does not
    /// exist.
    package mutating func userPage(_ name: [UInt8], _ tree: Tree) throws(AuthError) -> [UInt8] {
        guard let user = try user(name, tree)?.value else { throw .noUser(name) }
        var roles: [Role] = []
        for role in user.roles ?? [] {
            guard let found = try self.role(role, tree) else { throw .noRole(role) }
            roles.append(found)
        }
        var json = JSONText()
        json.user(user.name, roles)
        return json.bytes
    }

    /// Returns the body of `GET` for all users, sorted by name. Roles that do not exist are left
    /// out.
    ///
    /// - Parameter bytesMax: each user repeats its roles, so the page can be far larger than the
    ///   store.
    package mutating func usersPage(_ tree: Tree, bytesMax: Int = .max) throws(AuthError) -> [UInt8]
    {
        let names = names(below: V2Auth.usersPath, tree)
        var json = JSONText()
        json.raw("{\"users\":")
        json.raw(names.isEmpty ? "null" : "[")
        for (offset, name) in names.enumerated() {
            guard let user = try user(name, tree)?.value else { continue }
            var roles: [Role] = []
            for role in user.roles ?? [] {
                if let found = try self.role(role, tree) { roles.append(found) }
            }
            if offset > 0 { json.raw(",") }
            json.user(user.name, roles)
            guard json.bytes.count <= bytesMax else { throw .usersPageTooLarge(bytesMax) }
        }
        json.raw(names.isEmpty ? "}" : "]}")
        return json.bytes
    }

    package mutating func rolePage(_ name: [UInt8], _ tree: Tree) throws(AuthError) -> [UInt8] {
        guard let role = try role(name, tree) else { throw .noRole(name) }
        return role.json
    }

    /// Returns the body of `GET` for all roles, including root, sorted by name.
    package mutating func rolesPage(_ tree: Tree) throws(AuthError) -> [UInt8] {
        var names = names(below: V2Auth.rolesPath, tree).filter { $0 != V2Auth.rootName }
        names.append(V2Auth.rootName)
        names.sort { $0.lexicographicallyPrecedes($1) }
        var json = JSONText()
        json.raw("{\"roles\":[")
        for (offset, name) in names.enumerated() {
            guard let role = try role(name, tree) else { continue }
            if offset > 0 { json.raw(",") }
            json.role(role)
        }
        json.raw("]}")
        return json.bytes
    }
}

/// Why a request to the auth API is refused, with etcd's text.
///
/// The text is bytes, because it contains names.
package struct AuthError: Error, Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
        case badRequest, forbidden, notFound, conflict
        /// An entry in the store is not in etcd's format.
        case unreadable
        /// The answer does not fit into the memory that is free.
        case tooLarge
    }

    package let kind: Kind
    package let message: [UInt8]

    private init(_ kind: Kind, _ parts: [[UInt8]], prefix: String = "auth: ") {
        self.kind = kind
        message = Array(prefix.utf8) + parts.joined()
    }

    /// An error in the request itself. Its text has no prefix.
    private init(request text: String) {
        self.init(.badRequest, [Array(text.utf8)], prefix: "")
    }

    private static func make(_ kind: Kind, _ text: String) -> AuthError {
        AuthError(kind, [Array(text.utf8)])
    }

    static func conflict(
        _ text: String, _ name: [UInt8], _ rest: String = "", _ other: [UInt8] = []
    ) -> AuthError {
        AuthError(.conflict, [Array(text.utf8), name, Array(rest.utf8), other])
    }

    // MARK: The request

    package static let notJSON = AuthError(request: "Invalid JSON in request body.")
    /// JSON would turn the other bytes into one character, so that the password opens nothing.
    package static let notUTF8 = AuthError(
        request: "Invalid JSON in request body: names and passwords must be UTF-8.")
    package static let bodyTooLarge = AuthError(request: "http: request body too large")
    package static let userNameDiffers = AuthError(
        request: "User JSON name does not match the name in the URL")
    package static let roleNameDiffers = AuthError(
        request: "Role JSON name does not match the name in the URL")
    static let rolesAndGrant = AuthError(request: "User JSON contains both roles and grant/revoke")
    static let permissionsAndGrant = AuthError(
        request: "Role JSON contains both permissions and grant/revoke")

    /// A name with a slash or a dot component would be stored under another path.
    static func badName(_ name: [UInt8]) -> AuthError {
        AuthError(.badRequest, [Array("The name ".utf8), name, Array(" cannot be used".utf8)])
    }

    // MARK: Users

    static func usersPageTooLarge(_ bytesMax: Int) -> AuthError {
        make(
            .tooLarge,
            "The users with their roles take more than \(bytesMax) bytes. Read each user by its "
                + "name, or raise the memory limit.")
    }

    static func noUser(_ name: [UInt8]) -> AuthError {
        AuthError(.notFound, [Array("User ".utf8), name, Array(" does not exist.".utf8)])
    }

    /// etcd's text for a deletion, which has no full stop.
    static func noUserToDelete(_ name: [UInt8]) -> AuthError {
        AuthError(.notFound, [Array("User ".utf8), name, Array(" does not exist".utf8)])
    }

    static func userExists(_ name: [UInt8]) -> AuthError {
        AuthError(.conflict, [Array("User ".utf8), name, Array(" already exists.".utf8)])
    }

    static func noPassword(_ name: [UInt8]) -> AuthError {
        AuthError(
            .badRequest,
            [Array("Cannot create user ".utf8), name, Array(" with an empty password".utf8)])
    }

    /// C's bcrypt stops at a zero byte, which would make different passwords equal.
    static func zeroInPassword(_ name: [UInt8]) -> AuthError {
        AuthError(
            .badRequest,
            [Array("The password of user ".utf8), name, Array(" has a zero byte in it".utf8)])
    }

    static let userUnchanged = make(
        .badRequest, "User not updated. Use grant/revoke/password to update the user.")
    static let rootUserNeeded = make(.forbidden, "Cannot delete root user while auth is enabled.")

    // MARK: Roles

    static func noRole(_ name: [UInt8]) -> AuthError {
        AuthError(.notFound, [Array("Role ".utf8), name, Array(" does not exist.".utf8)])
    }

    static func noRoleToDelete(_ name: [UInt8]) -> AuthError {
        AuthError(.notFound, [Array("Role ".utf8), name, Array(" doesn't exist.".utf8)])
    }

    static func roleExists(_ name: [UInt8]) -> AuthError {
        AuthError(.conflict, [Array("Role ".utf8), name, Array(" already exists.".utf8)])
    }

    static let roleUnchanged = make(
        .badRequest, "Role not updated. Use grant/revoke to update the role.")
    static let roleIsRoot = make(.forbidden, "Cannot modify role root: is root role.")

    // MARK: Enabling and disabling

    static let noRootUser = make(.conflict, "No root user available, please create one")
    static let alreadyEnabled = make(.conflict, "already enabled")
    static let alreadyDisabled = make(.conflict, "already disabled")

    // MARK: The store

    static func unreadable(_ path: [UInt8], _ problem: String) -> AuthError {
        AuthError(
            .unreadable,
            [
                Array("the entry ".utf8), path, Array(" of the store cannot be read: ".utf8),
                Array(problem.utf8),
            ])
    }
}

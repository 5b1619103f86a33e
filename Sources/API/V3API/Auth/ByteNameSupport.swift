internal import Cluster
package import RaftModel
internal import Synchronization
internal import V3Model

/// Knows which members keep the bytes of a name that is not UTF-8. An older kvd would apply a
/// command with such a name differently, so it gets into the log only when all members do.
package final class ByteNameSupport: Sendable {
    /// A process runs one member. Its peer transport writes this, and all event loops read it.
    package static let shared = ByteNameSupport()

    private let supporters = Mutex<Set<MemberID>>([])

    package func set(_ isSupported: Bool, by member: MemberID) {
        supporters.withLock { if isSupported { $0.insert(member) } else { $0.remove(member) } }
    }

    func check(_ command: AuthCommand, _ membership: Membership, own: MemberID) throws(V3Error) {
        guard command.names.contains(where: { !$0.utf8.elementsEqual($0.exactBytes) }) else {
            return
        }
        let known = supporters.withLock { $0 }
        guard let other = membership.listed.first(where: { $0.id != own && !known.contains($0.id) })
        else { return }
        throw .failedPrecondition(
            "a name is not UTF-8, and member \(other.id) has not announced that it takes such "
                + "names. Start or upgrade that member")
    }
}

extension AuthCommand {
    /// The users and roles that it changes or refers to.
    fileprivate var names: [String] {
        switch self {
        case .enable, .disable, .authenticate: []
        case .userAdd(let request): [request.name]
        case .userDelete(let request): [request.name]
        case .userChangePassword(let request): [request.name]
        case .userGrantRole(let request): [request.user, request.role]
        case .userRevokeRole(let request): [request.name, request.role]
        case .roleAdd(let request): [request.name]
        case .roleDelete(let request): [request.role]
        case .roleGrantPermission(let request): [request.name]
        case .roleRevokePermission(let request): [request.role]
        }
    }
}

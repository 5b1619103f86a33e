import GRPCServer
import Models
import Platform
import V3Model

/// Root, who keeps changing users, roles and rights through the v3 API, and at times switches auth
/// off and on again.
final class Administrator: Workload {
    /// Two of the names differ only in a byte that is not UTF-8.
    static let users = [[0x61], [0x62, 0xfe], [0x62, 0xff]].map { (name: [UInt8]) in
        String(exactBytes: name)
    }
    private static let roles = ["r", "s"]
    /// A request that brings its own hash needs no thread for bcrypt.
    private static let hash = "aGFzaA=="

    private unowned let simulator: Simulator

    init(_ simulator: Simulator) { self.simulator = simulator }

    /// Draws one of a few keys, or a range of them.
    static func range(_ random: inout SplitMix64) -> KeyRange {
        let first = 1 + random.below(4)
        let end = random.coin() ? [] : [UInt8(first + 1 + random.below(5 - first))]
        return KeyRange(key: [UInt8(first)], end: end)
    }

    func begin() { think() }

    private func think() {
        guard !simulator.faultsAreOver else { return }
        simulator.onSomePort(milliseconds: 70) { [self] _, port in
            think()
            let (name, request) = nextChange(simulator.checker.v3.access, &simulator.clientRandom)
            port.call("Auth/\(name)", request, as: CallMetadata(commonName: "root"))
        }
    }

    private func nextChange(_ access: AccessReference, _ random: inout SplitMix64)
        -> (String, any WireMessage)
    {
        let user = access.isRoot("root") ? random.pick(Self.users) : "root"
        let role = user == "root" ? "root" : random.pick(Self.roles)
        let grant = ("UserGrantRole", AuthUserGrantRoleRequest(user: user, role: role))
        guard access.users[user] != nil else {
            return ("UserAdd", AuthUserAddRequest(name: user, hashedPassword: Self.hash))
        }
        guard user != "root" else { return grant }
        guard let permissions = access.roles[role] else {
            return ("RoleAdd", AuthRoleAddRequest(name: role))
        }
        switch random.below(24) {
        case 0..<2 where !access.isEnabled: return ("AuthEnable", EmptyMessage())
        case 0: return ("AuthDisable", EmptyMessage())
        case 1: return ("UserDelete", AuthUserDeleteRequest(name: user))
        case 2: return ("RoleDelete", AuthRoleDeleteRequest(role: role))
        case 3:
            let change = AuthUserChangePasswordRequest(name: user, hashedPassword: Self.hash)
            return ("UserChangePassword", change)
        case 4, 5: return ("UserRevokeRole", AuthUserRevokeRoleRequest(name: user, role: role))
        case 6..<10 where !permissions.isEmpty:
            let old = random.pick(permissions)
            let request = AuthRoleRevokePermissionRequest(
                role: role, key: old.key, rangeEnd: old.rangeEnd)
            return ("RoleRevokePermission", request)
        case 10..<16: return grant
        default:
            let range = Self.range(&random)
            let new = Permission(
                permType: random.pick([.read, .write, .readWrite, .readWrite]), key: range.key,
                rangeEnd: range.end)
            return ("RoleGrantPermission", AuthRoleGrantPermissionRequest(name: role, perm: new))
        }
    }
}

import V3Model
import V3Store

/// A user and commands on which the releases of etcd differ.
enum Disputed {
    static let user = Caller(username: "u", authRevision: 5)
    static let noSpace = V3Command.alarm(AlarmRequest(action: .activate, alarm: .noSpace))

    /// The user may read and write the key 1, and write the key 3.
    static let users = UserTable(
        isEnabled: true, revision: 5,
        users: [User(name: Array("root".utf8), roles: ["root"]), User(name: [0x75], roles: ["r"])],
        roles: [
            Role(
                name: [0x72],
                keyPermission: [
                    Permission(permType: .readWrite, key: [1]),
                    Permission(permType: .write, key: [3]),
                ])
        ])

    static func put(_ key: UInt8) -> V3Command { .put(PutRequest(key: [key])) }

    static func nested(_ key: UInt8) -> V3Command {
        .txn(TxnRequest(success: [.txn(TxnRequest(success: [.put(PutRequest(key: [key]))]))]))
    }
}

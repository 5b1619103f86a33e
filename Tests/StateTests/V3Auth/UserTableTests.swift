import Passwords
import Platform
import Testing
import V3Model
import V3Store

/// A table, and the index of its last entry.
private struct Log {
    var table = UserTable()
    var index: UInt64 = 0

    /// Auth is on, and `app` has the role `app` with these permissions.
    init(_ permissions: [Permission]) throws {
        for name in ["root", "app"] {
            try apply(.userAdd(.init(name: name)), .roleAdd(.init(name: name)))
            try apply(.userGrantRole(.init(user: name, role: name)))
        }
        for perm in permissions { try apply(.roleGrantPermission(.init(name: "app", perm: perm))) }
        try apply(.enable)
    }

    init() {}

    var app: Caller { Caller(username: "app", authRevision: table.revision) }

    mutating func apply(_ commands: AuthCommand...) throws(V3Error) {
        for command in commands {
            index += 1
            try table.apply(command, index: index)
        }
    }

    /// Lease 1 has the key `w`, and lease 2 the keys `w` and `z`.
    func refusal(_ command: V3Command, by caller: Caller? = nil) -> V3Error? {
        do throws(V3Error) {
            try table.authorize(command, by: caller ?? app) { lease, first in
                let keys = [1: [bytes("w")], 2: [bytes("w"), bytes("z")]][lease]
                return keys?.first { !$0.lexicographicallyPrecedes(first) }
            }
            return nil
        } catch {
            return error
        }
    }
}

private func perm(_ type: Permission.Access, _ key: String, _ end: String = "") -> Permission {
    Permission(permType: type, key: bytes(key), rangeEnd: bytes(end))
}

@Suite struct UserTableTests {
    @Test func authNeedsARootWithItsRole() throws {
        var log = Log()
        #expect(log.table.contentHash == 0)
        #expect(throws: V3Error.rootUserMissing) { try log.apply(.enable) }
        try log.apply(.userAdd(.init(name: "root")))
        #expect(throws: V3Error.rootRoleMissing) { try log.apply(.enable) }
        let grant = AuthCommand.userGrantRole(.init(user: "root", role: "root"))
        try log.apply(grant, grant, .enable, .enable)
        #expect(log.table.isEnabled && log.table.revision == 3)
        try log.apply(.disable, .disable)
        #expect(!log.table.isEnabled && log.table.revision == 4)
    }

    @Test(
        arguments: [
            (.userAdd(.init(name: "")), .userNameEmpty),
            (.userAdd(.init(name: "app")), .userExists),
            (.userAdd(.init(name: "x", hashedPassword: "!")), .userHasNoPassword),
            (.userDelete(.init(name: "root")), .invalidAuthManagement),
            (.userDelete(.init(name: "x")), .userNotFound),
            (.userChangePassword(.init(name: "x")), .userNotFound),
            (.userGrantRole(.init(user: "app", role: "x")), .roleNotFound),
            (.userRevokeRole(.init(name: "root", role: "root")), .invalidAuthManagement),
            (.userRevokeRole(.init(name: "app", role: "root")), .roleNotGranted),
            (.roleAdd(.init(name: "")), .roleNameEmpty),
            (.roleAdd(.init(name: "app")), .roleExists),
            (.roleDelete(.init(role: "root")), .invalidAuthManagement),
            (.roleGrantPermission(.init(name: "app")), .permissionNotGiven),
            (.roleGrantPermission(.init(name: "x", perm: perm(.read, ""))), .invalidAuthManagement),
            (
                .roleGrantPermission(.init(name: "app", perm: perm(.read, "b", "b"))),
                .invalidAuthManagement
            ),
            (.roleRevokePermission(.init(role: "app", key: [1])), .permissionNotGranted),
            (.authenticate(.init(name: "x")), .authFailed),
        ] as [(AuthCommand, V3Error)])
    func aRefusedCommandChangesNothing(_ command: AuthCommand, _ error: V3Error) throws {
        var log = try Log([])
        let hash = log.table.contentHash
        #expect(throws: error) { try log.apply(command) }
        #expect(log.table.contentHash == hash)
    }

    @Test func aGrantReplacesOnlyTheFirstPermissionOfItsKey() throws {
        let log = try Log([
            perm(.read, "b"), perm(.read, "b", "c"), perm(.read, "a"), perm(.write, "b"),
            perm(.write, "b", "c"),
        ])
        #expect(
            log.table.role("app")?.keyPermission == [
                perm(.read, "a"), perm(.write, "b"), perm(.read, "b", "c"), perm(.write, "b", "c"),
            ])
    }

    @Test func aCopyKeepsItsStateAndARebuiltTableHasTheSameHash() throws {
        var log = try Log([perm(.write, "a")])
        let old = log.table
        try log.apply(.roleDelete(.init(role: "app")))
        #expect(old.user("app")?.roles == ["app"] && log.table.user("app")?.roles == [])
        #expect(log.refusal(.put(.init(key: bytes("a")))) == .permissionDenied)
        #expect(old.contentHash != log.table.contentHash)
        for table in [old, log.table] {
            // Members of an etcd 3.4 have different hashes of one password.
            let users = table.users.map { User(name: $0.name, password: [1], roles: $0.roles) }
            let rebuilt = UserTable(
                isEnabled: true, revision: table.revision, users: users, roles: table.roles)
            #expect(rebuilt.contentHash == table.contentHash)
        }
    }

    @Test func aRangeMayCrossThePermissionsOfSeveralRoles() throws {
        var log = try Log([perm(.write, "a", "c"), perm(.write, "e", "g")])
        try log.apply(
            .roleAdd(.init(name: "more")), .userGrantRole(.init(user: "app", role: "more")),
            .roleGrantPermission(.init(name: "more", perm: perm(.write, "c", "e"))))
        func refusal(_ key: String, _ end: String) -> V3Error? {
            log.refusal(.deleteRange(.init(key: bytes(key), rangeEnd: bytes(end))))
        }
        #expect(refusal("b", "g") == nil)
        #expect(refusal("b", "h") == .permissionDenied && refusal("b", "\0") == .permissionDenied)
    }

    @Test func theKeysOfALeaseCostOneSearchForEachPermission() throws {
        let log = try Log([perm(.write, "a", "b"), perm(.write, "c", "d")])
        let keys = ["a", "c"].flatMap { start in (0..<1000).map { bytes("\(start)\(1000 + $0)") } }
        var searchesCount = 0
        try log.table.authorize(.leaseRevoke(.init(id: 1)), by: log.app) { _, first in
            searchesCount += 1
            return keys.first { !$0.lexicographicallyPrecedes(first) }
        }
        #expect(searchesCount == 3)
    }

    @Test func namesAreBytes() throws {
        var log = Log()
        try log.apply(.userAdd(.init(name: "\u{e9}")), .userAdd(.init(name: "e\u{301}")))
        #expect(log.table.users.map(\.name.count) == [3, 2])
    }

    @Test func aClearPasswordOfEtcd34GetsTheSameHashInEachReplay() throws {
        var (one, other) = (Log(), Log())
        try one.apply(.userAdd(.init(name: "u", password: "secret")))
        try other.apply(.userAdd(.init(name: "u", password: "secret")))
        #expect(one.table.users == other.table.users)
        #expect(PasswordHash.matches(bytes("secret"), one.table.user("u")?.password))
    }

    @Test func aLoginEndsWithThePasswordAndNotWithARole() throws {
        let ends: [[AuthCommand]] = [
            [.userChangePassword(.init(name: "app"))], [.disable, .enable],
            [.userDelete(.init(name: "app")), .userAdd(.init(name: "app"))],
        ]
        for commands in ends {
            var log = try Log([])
            try log.apply(.authenticate(.init(name: "app", simpleToken: "t")))
            let index = log.index
            try log.apply(.userRevokeRole(.init(name: "app", role: "app")))
            #expect(log.table.login(at: index)?.username == "app")
            #expect(log.table.login(withProof: "t")?.index == index)
            for command in commands { try log.apply(command) }
            #expect(log.table.login(at: index) == nil && log.table.login(withProof: "t") == nil)
        }
    }

    @Test func onlyTheLatestLoginsAreKept() throws {
        var log = try Log([])
        for _ in 0..<66_000 { try log.apply(.authenticate(.init(name: "app"))) }
        #expect(log.table.login(at: log.index - 65_000) != nil)
        #expect(log.table.login(at: log.index - 65_600) == nil)
    }

    @Test func aSnapshotRevivesNoTokenOfAnOldPassword() throws {
        var log = try Log([])
        let old = log.app
        try log.apply(.userDelete(.init(name: "app")), .userAdd(.init(name: "app")))
        let loaded = UserTable(
            isEnabled: true, revision: log.table.revision, users: log.table.users,
            roles: log.table.roles)
        #expect(log.table.hasNewPassword(since: old) && loaded.hasNewPassword(since: old))
        #expect(!loaded.hasNewPassword(since: log.app))
    }

    @Test func aCallerNeedsANameAndTheCurrentRevision() throws {
        let log = try Log([perm(.write, "w")])
        let put = V3Command.put(.init(key: bytes("w")))
        #expect(log.refusal(put) == nil && log.refusal(put, by: .member) == nil)
        #expect(log.refusal(put, by: Caller()) == .userNameEmpty)
        #expect(log.refusal(put, by: Caller(username: "root", authRevision: 2)) == .authRevisionOld)
        #expect(log.refusal(put, by: Caller(timeless: "x")) == .permissionDenied)
        #expect(log.refusal(.auth(.disable)) == .permissionDenied)
        // etcd logs an expiry with whatever revision it had.
        let expiry = V3Command.leaseRevoke(.init(id: 2))
        #expect(log.refusal(expiry, by: Caller(username: "root", authRevision: 1)) == nil)
        #expect(log.refusal(expiry) == .permissionDenied)
        #expect(log.refusal(.leaseRevoke(.init(id: 3)), by: Caller()) == .userNameEmpty)
        #expect(log.refusal(.compaction(.init()), by: Caller()) == nil)
        #expect(throws: V3Error.permissionDenied) {
            try log.table.authorize(proposing: .compaction(.init()), by: log.app)
        }
    }

    @Test(
        arguments: [
            (.put(.init(key: bytes("w"), lease: 1)), true),
            (.put(.init(key: bytes("w"), lease: 2)), false),
            (.put(.init(key: bytes("w"), prevKv: true)), false),
            (.put(.init(key: bytes("r"))), false), (.range(.init(key: bytes("r"))), true),
            (.range(.init(key: bytes("r"), rangeEnd: [0])), false),
            (.deleteRange(.init(key: bytes("w"))), true),
            (.deleteRange(.init(key: bytes("w"), prevKv: true)), false),
            (.txn(.init(compare: [.init(key: bytes("w"))])), false),
        ] as [(RequestOp, Bool)])
    func nestedOperationsOfBothBranchesAreChecked(_ operation: RequestOp, _ passes: Bool) throws {
        let log = try Log([perm(.write, "w"), perm(.read, "r")])
        let txn = TxnRequest(failure: [.txn(.init(success: [operation]))])
        #expect(log.refusal(.txn(txn)) == (passes ? nil : .permissionDenied))
    }

    /// Keys have up to two of the bytes 0 to 2, so keys of three bytes lie in every gap.
    @Test(arguments: 0..<20 as Range<UInt64>)
    func aRangeIsAllowedIfAllItsKeysAre(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        func key() -> [UInt8] {
            (0...Int.random(in: 0...1, using: &random)).map { _ in
                .random(in: 0...2, using: &random)
            }
        }
        func ranges(_ count: Int) -> [KeyRange] {
            (0..<count).map { KeyRange(key: key(), end: $0 % 3 == 0 ? [] : key()) }
                .filter { !$0.isEmpty }
        }
        let granted = ranges(8)
        let log = try Log(granted.map { Permission(key: $0.key, rangeEnd: $0.end) })
        var keys: [[UInt8]] = [[]]
        for _ in 0..<3 { keys = [[]] + keys.flatMap { key in (0...3).map { key + [$0] } } }
        for range in ranges(40) {
            let expected = keys.filter(range.contains).allSatisfy { key in
                granted.contains { $0.contains(key) }
            }
            let isAllowed = (try? log.table.authorize(reading: range, by: log.app)) != nil
            #expect(isAllowed == expected, "\(range) in \(granted)")
        }
    }
}

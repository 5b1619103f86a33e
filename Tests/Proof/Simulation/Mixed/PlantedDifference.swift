import Cluster
import StateMachine
import V3Model
import V3Store

/// The result of an entry that kvd has applied otherwise than etcd.
enum PlantedDifference: CaseIterable {
    case extraWrite, skippedWrite, extraRole, wrongPermission, alarm, otherPeerURL

    func plant(in state: MemberState) {
        let (old, store) = (state.v3.view, RevisionStore())
        var users = old.users
        store.restore(old.keys)
        switch self {
        case .extraWrite: _ = try? store.apply(.put(PutRequest(key: Array("planted".utf8))))
        case .skippedWrite: store.restore((try? Self.beforeLastWrite(old.keys)) ?? old.keys)
        case .extraRole:
            _ = try? users.apply(.roleAdd(.init(name: "planted")), index: state.appliedIndex)
        case .wrongPermission:
            var roles = users.roles
            if !roles.isEmpty { roles[0].keyPermission = [Permission(key: [1])] }
            users = UserTable(isEnabled: false, revision: users.revision, users: [], roles: roles)
        case .alarm: _ = try? store.apply(.alarm(AlarmRequest(action: .activate, alarm: .noSpace)))
        case .otherPeerURL:
            var members = state.membership.listed
            members[1].peerURLs = ["http://planted:1"]
            state.replaceMembers(by: members, learners: [])
        }
        state.v3.restore(
            V3View(
                keys: store.view, users: users, skipsThrough: old.skipsThrough,
                sharedLog: old.sharedLog))
    }

    private static func beforeLastWrite(_ keys: RevisionView) throws -> RevisionView {
        var builder = RevisionBuilder(compactRevision: keys.compactRevision)
        for record in keys.records() where record.main < keys.revision { try builder.add(record) }
        return try builder.finish(revision: keys.revision - 1)
    }
}

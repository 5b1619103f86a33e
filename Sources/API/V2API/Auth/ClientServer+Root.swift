import ClientPort
import HTTPServer
import LogOutput
import Logging
import MemberEngine
import NIOCore
import NIOHTTP1
import Passwords
import Platform
import RouteServer
import StateMachine
import V2Store
import V3Model
import V3Store

/// Guards the routes that show v3 data or change the cluster, so that they undo neither API's auth.
///
///     v2 auth   v3 auth   may use them
///     off       off       all clients
///     on        off       v2's root
///     off       on        v3's root
///     on        on        either root
///
/// v2's users are among these routes: a client that could change them would become v2's root.
extension ClientServer {
    private enum RootCheck: Equatable {
        case isRoot(V3Root)
        case isNotRoot, waits, busy
    }

    /// For requests that only the role root may make.
    func checkRoot(_ request: ClientRequest, ticket: Ticket) -> Handling? {
        guard engine.view.v3.users.isEnabled else { return checkRootOfV2(request, ticket: ticket) }
        return checkRootUnderV3Auth(request, ticket: ticket)
    }

    /// For requests that v2 auth alone leaves open, as etcd 2.3 does.
    func checkRootUnderV3Auth(_ request: ClientRequest, ticket: Ticket) -> Handling? {
        let users = engine.view.v3.users
        // After a restart, the entry that enabled auth may not be applied yet.
        guard engine.isReadable() || !engine.view.v3.isOn else { return waitForStore(ticket) }
        guard users.isEnabled else { return nil }
        let check = checkRoot(of: users, request, ticket)
        if case .isRoot(let root) = check {
            gate.user = root.name
            return nil
        }
        if check == .waits { return .waitsForCheck }
        refreshGate()
        if case .on = gate.mode { return checkRootOfV2(request, ticket: ticket) }
        if check == .busy { return .answer(answer(to: AuthRefusal.mustWait(seconds: 1))) }
        let proof = configuration.v3Passwords == nil ? "certificate" : "password"
        let text = "\(AuthGate.deniedText): v3 auth is on, so this needs the \(proof) of its root"
        return .answer(message(text: text, Answer(.unauthorized, .json)))
    }

    /// Whether v3 auth closes the v2 keys. It does until they are used or get auth of their own, so
    /// that a cluster which v3 auth protects has no open door. Keys that etcd 3 did not serve stay
    /// closed though they were used.
    var areKeysClosed: Bool {
        guard case .off = gate.mode, !configuration.opensKeys else { return false }
        let view = engine.view
        return view.v3.users.isEnabled && (!view.isV2Used || view.closesV2Keys)
    }

    /// For requests of keys that v2 auth has let pass.
    func checkClosedKeys(_ request: ClientRequest, ticket: Ticket) -> Handling? {
        guard areKeysClosed else { return nil }
        switch checkRoot(of: engine.view.v3.users, request, ticket) {
        case .isRoot(let root):
            gate.watchAccess = .v3(root)
            return nil
        case .waits: return .waitsForCheck
        case .busy: return .answer(keysAnswer(to: .mustWait(seconds: 1)))
        case .isNotRoot:
            let reason =
                engine.view.isV2Used
                ? "v2 is closed as in etcd 3. Use"
                : "v2 has never had a key. Use the v3 API, write a key with"
            let cause =
                "v3 auth is on, and \(reason) the password of v3's root, or start the members "
                + "with --enable-v2"
            return .answer(keysError(.unauthorized, cause: cause, index: 0))
        }
    }

    /// Whether a watch may go on while v2 auth is off. Keys that are closed only because they were
    /// never used end no watch, as their first event opens them.
    func isAllowedByV3Auth(_ access: WatchAccess?) -> Bool {
        guard areKeysClosed, engine.view.closesV2Keys else { return true }
        guard case .v3(let root)? = access else { return false }
        return root.isUnchanged(in: engine.view.v3.users)
    }

    private func checkRoot(of users: UserTable, _ request: ClientRequest, _ ticket: Ticket)
        -> RootCheck
    {
        guard let header = request.head.authorization else {
            let root = commonName(of: request, ticket).flatMap { V3Root($0, in: users) }
            return root.map(RootCheck.isRoot) ?? .isNotRoot
        }
        guard let credentials = BasicCredentials(header: header),
            let root = V3Root(credentials.name, in: users)
        else { return .isNotRoot }
        if let checked = request.checked, checked.hash == root.passwordHash {
            return checked.isRight ? .isRoot(root) : .isNotRoot
        }
        return check(credentials, of: root, ticket)
    }

    private func check(_ credentials: BasicCredentials, of root: V3Root, _ ticket: Ticket)
        -> RootCheck
    {
        guard let passwords = configuration.v3Passwords else { return .isNotRoot }
        let hash = root.passwordHash
        let server = NIOLoopBound(self, eventLoop: eventLoop)
        let name = String(decoding: credentials.name, as: UTF8.self)
        let verdict = passwords.check(
            credentials, against: hash, now: MachineClock.monotonicNanoseconds
        ) { [eventLoop, authLog] verdict in
            if verdict == .wrong { authLog.warning("v3: wrong password: \(name)") }
            let checked = CheckedCredentials(hash: hash, isRight: verdict == .right)
            eventLoop.execute {
                server.value.connection(of: ticket)?.resume(checked, number: ticket.request)
                server.value.loop.flush()
            }
        }
        return switch verdict {
        case nil: .waits
        case .right: .isRoot(root)
        case .wrong: .isNotRoot
        case .busy: .busy
        }
    }
}

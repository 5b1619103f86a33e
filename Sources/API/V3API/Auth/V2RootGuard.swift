import ClientPort
import GRPCServer
import Passwords
import StateMachine
import V2Store
import V3Model
import V3Store

/// Keeps the v3 API from undoing the auth of the v2 API.
///
/// While v2 auth is on and v3 auth is off, the calls that change the cluster or v3's users need
/// v2's root. Otherwise any client could remove a member, or make itself the root of v3 and take a
/// backup. `KeySpaceGuard` does the same for v3's keys.
struct V2RootGuard {
    unowned let v3: V3Loop

    private static let refusal = V3Error(
        code: 7,
        message: "etcdserver: permission denied: auth of the v2 API is on, so this call needs the "
            + "password of its root until v3 auth is on (etcdctl --user root)")

    private static func isGuarded(_ path: String) -> Bool {
        let name = path.split(separator: "/").last ?? ""
        if path.hasPrefix("/etcdserverpb.Auth/") {
            return name != "Authenticate" && name != "AuthStatus"
        }
        if path.hasPrefix("/etcdserverpb.Cluster/") { return name != "MemberList" }
        return ["MoveLeader", "Downgrade", "Alarm", "Adopt"].contains(name)
    }

    /// Returns the methods, with the check in front of those that need it.
    func guarding(_ methods: [String: Method]) -> [String: Method] {
        var methods = KeySpaceGuard(self).guarding(methods)
        for (path, method) in methods where Self.isGuarded(path) {
            let isAlarm = path.hasSuffix("/Alarm")
            methods[path] = method.guarded(
                passes: { _, request in isAlarm && request.map(listsAlarms) == true },
                hold: { admit($0, else: Self.refusal, then: $1) })
        }
        return methods
    }

    private func listsAlarms(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let request: AlarmRequest? = try? v3.decode(bytes)
        return request?.action == .get
    }

    /// A snapshot has the password hashes of v3's users. Its other contents are open to all
    /// callers. `then` must take its view at once, before a user can be added.
    func admit(snapshot call: any Call, then: @escaping () -> Void) {
        v3.read(isSerializable: true, for: call) { view in
            view.users.users.isEmpty ? then() : admit(call, else: Self.refusal, then: then)
        }
    }

    /// The guard may have come into force while this member caught up for the call.
    func admitAgain(_ call: any Call, then: @escaping () -> Void) {
        if isInForce { admit(call, else: Self.refusal, then: then) } else { then() }
    }

    /// Whether v2's root guards the v3 API.
    var isInForce: Bool { !v3.outline.users.isEnabled && isV2AuthOn }

    /// Calls `then` if the guard is not in force, or if the call has the password of v2's root.
    func admit(_ call: any Call, else refusal: V3Error, then: @escaping () -> Void) {
        v3.read(isSerializable: true, for: call) { _ throws(V3Error) in
            guard isInForce else { return then() }
            guard let credentials = call.metadata.token.flatMap(BasicCredentials.init) else {
                throw refusal
            }
            check(credentials) { verdict in
                guard verdict != .right else { return then() }
                call.finish(verdict == .busy ? .tooManyRequests : refusal)
            }
        }
    }

    /// A malformed switch counts as on, as in the v2 API.
    private var isV2AuthOn: Bool {
        (try? AuthDirectory().isEnabled(v3.engine.view.v2Tree)) ?? true
    }

    /// The verdict is `right` if v2 auth is on and these are the credentials of a user with its
    /// role `root`.
    func check(_ credentials: BasicCredentials, then: @escaping (PasswordChecker.Verdict) -> Void) {
        var directory = AuthDirectory()
        let (name, tree) = (credentials.name, v3.engine.view.v2Tree)
        guard isV2AuthOn, let hash = (try? directory.user(name, tree))?.value.passwordHash,
            (try? directory.isRoot(.user(name, hash: hash), tree)) == true
        else { return then(.wrong) }
        v3.callers.passwords.check(credentials, against: hash, then: then)
    }
}

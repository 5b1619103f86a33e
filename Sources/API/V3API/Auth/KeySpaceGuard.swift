internal import ClientPort
internal import GRPCServer
internal import StateMachine
internal import V3Model
internal import V3Store

/// Closes the v3 key space, so that a cluster which v2 auth protects does not gain an open door.
///
///     --enable-v3   keys, watches, leases and locks
///     false         are refused, as are all other calls
///     not set       need v2's root while `V2RootGuard` is in force and the key space is unused
///     true          are open
///
/// The first key opens it for all callers, and a lease does while it lasts.
final class KeySpaceGuard {
    private static let services = [
        "/etcdserverpb.KV/", "/etcdserverpb.Watch/", "/etcdserverpb.Lease/", "/v3lockpb.",
        "/v3electionpb.",
    ]
    /// The calls that can make the first key or lease.
    private static let opening = ["/Put", "/Txn", "/LeaseGrant", "/Lock", "/Campaign"]
    private static let off = V3Error(code: 12, message: "the v3 API is off (--enable-v3)")
    private static let closed = V3Error(
        code: 7,
        message: "etcdserver: permission denied: auth of the v2 API is on, and v3 has never had "
            + "a key. Write one with the password of v2's root (etcdctl --user root), switch v3 "
            + "auth on, or start the members with --enable-v3")

    private let root: V2RootGuard
    /// The `historyNumber` in which a key was seen. That spares its calls all further checks.
    private var usedHistory: UInt64?

    init(_ root: V2RootGuard) { self.root = root }

    /// Returns the methods, with the check in front of those that need it.
    func guarding(_ methods: [String: Method]) -> [String: Method] {
        let settings = root.v3.member.settings
        guard settings.isServed else { return methods.mapValues(Self.refusing) }
        guard !settings.opensUnusedKeys else { return methods }
        var methods = methods
        for (path, method) in methods where Self.services.contains(where: path.hasPrefix) {
            // Health checks read a key, and take only etcd's text as a sign of life.
            let refusal = path.hasSuffix("/Range") ? V3Error.permissionDenied : Self.closed
            let mayOpen = Self.opening.contains { path.hasSuffix($0) }
            let isTxn = path.hasSuffix("/Txn")
            methods[path] = method.guarded(
                passes: { [self] _, request in
                    if isUsed || root.v3.outline.users.isEnabled { return true }
                    let opens = mayOpen && !(isTxn && request.map(onlyReads) == true)
                    return !opens && !root.isInForce
                },
                hold: { [self] in admit($0, isCurrent: mayOpen, else: refusal, then: $1) })
        }
        return methods
    }

    private func onlyReads(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let request: TxnRequest? = try? root.v3.decode(bytes)
        return request?.isReadOnly == true
    }

    /// - Parameter isCurrent: catches up first, as this member may not know yet that v2 auth is on.
    private func admit(
        _ call: any Call, isCurrent: Bool, else refusal: V3Error, then: @escaping () -> Void
    ) {
        guard isCurrent else { return root.admit(call, else: refusal, then: then) }
        do { try root.v3.admit(call, onLearner: true) } catch { return call.finish(error) }
        root.v3.readOutline(isSerializable: false, for: call) { [root] _ in
            root.admit(call, else: refusal, then: then)
        }
    }

    private static func refusing(_ method: Method) -> Method {
        method.guarded(passes: { _, _ in false }, hold: { call, _ in call.finish(off) })
    }

    private var isUsed: Bool {
        let number = root.v3.engine.historyNumber
        if usedHistory == number { return true }
        let outline = root.v3.outline
        if outline.revision > 1 { usedHistory = number }
        return outline.revision > 1 || outline.leaseCount > 0
    }
}

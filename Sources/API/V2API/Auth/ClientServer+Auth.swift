import ClientPort
import Cluster
import HTTPServer
import LogOutput
import Logging
import MemberEngine
import NIOCore
import NIOHTTP1
import Passwords
import RaftModel
import RouteServer
import StateMachine
import V2Store

/// `/v2/auth/…`. Source: `reference/client-api.md` §11.
///
/// A change consists of one or more commands in the log (`AuthPlan`). They are planned after a
/// linearizable read and compare with the values that were read. If another change came between,
/// the plan is made again.
///
///     .changesAuth ─▶ read ─▶ plan ─▶ hash, if there is a new password ─▶ plan
///                      ▲                                                   │ commands, one by one
///                      └──────────────── outdated ◀── Outcome ◀────────────┘
extension ClientServer {
    enum AuthPage { case users, roles, enabled }

    func auth(
        _ page: AuthPage, _ request: ClientRequest, _ target: RequestTarget, ticket: Ticket,
        isReadable: Bool
    ) -> Handling {
        // A single member takes writes before it has logged the version, which can only be its own.
        let version = engine.clusterVersion ?? (engine.membership.ids.count == 1 ? .served : nil)
        guard Capability.auth.isEnabled(clusterVersion: version) else {
            return .answer(
                message(
                    "Not capable of accessing auth feature during rolling upgrades.",
                    Answer(.internalServerError, .json)))
        }
        let isRead = request.head.method == .GET
        let isOpen = page == .enabled && isRead
        if !isOpen, let instead = checkRoot(request, ticket: ticket) { return instead }
        guard isRead else {
            return change(page, request, target, ticket: ticket, isCurrent: isReadable)
        }
        guard engine.isReadable() else { return waitForStore(ticket) }
        refreshGate()
        do throws(AuthError) {
            body.append(try content(of: page, Self.name(in: target)))
            body.append("\n")
            return .answer(.json(.ok))
        } catch {
            return .answer(answer(to: error))
        }
    }

    private func content(
        of page: AuthPage, _ name: [UInt8]?
    ) throws(AuthError) -> [UInt8] {
        let tree = gate.tree
        switch (page, name) {
        case (.enabled, _):
            return Array("{\"enabled\":\(try gate.directory.isEnabled(tree))}".utf8)
        case (.users, nil):
            // The page is copied twice on its way.
            let bytesMax = configuration.http.requestMemory.limit / 2
            return try gate.directory.usersPage(tree, bytesMax: bytesMax)
        case (.users, let name?): return try gate.directory.userPage(name, tree)
        case (.roles, nil): return try gate.directory.rolesPage(tree)
        case (.roles, let name?): return try gate.directory.rolePage(name, tree)
        }
    }

    /// Returns the component after `/v2/auth/users` or `/v2/auth/roles`.
    private static func name(in target: RequestTarget) -> [UInt8]? {
        let parts = target.path.split(separator: UInt8(ascii: "/"))
        return parts.count > 3 ? Array(parts[3]) : nil
    }

    /// For paths with more than a name.
    func invalidAuthPath() -> Answer { message("Invalid path", Answer(.badRequest, .json)) }

    // MARK: - Changes

    /// - Parameter isCurrent: whether the caller was checked after a linearizable read. A member
    ///   that lags would otherwise let a deleted root make itself root again.
    private func change(
        _ page: AuthPage, _ request: ClientRequest, _ target: RequestTarget, ticket: Ticket,
        isCurrent: Bool
    ) -> Handling {
        do throws(AuthError) {
            let change = PendingAuthChange(try self.change(page, request, Self.name(in: target)))
            engine.readLinearizably(ticket: ticket)
            return isCurrent ? .changesAuth(change) : .waitsToRead()
        } catch {
            return .answer(answer(to: error))
        }
    }

    private func change(
        _ page: AuthPage, _ request: ClientRequest, _ name: [UInt8]?
    ) throws(AuthError) -> AuthChange {
        let isPut = request.head.method == .PUT
        guard page != .enabled else { return isPut ? .enable : .disable }
        guard let name else { preconditionFailure("the route table takes no such request") }
        guard isPut else { return page == .users ? .deleteUser(name) : .deleteRole(name) }
        guard !request.isBodyTooLarge else { throw .bodyTooLarge }
        let body = request.body.map { Array($0.readableBytesView) } ?? []
        if page == .users {
            let user = try UserRequest(body: body)
            guard user.name == name else { throw .userNameDiffers }
            return .putUser(user)
        }
        let role = try Role(body: body)
        guard role.name == name else { throw .roleNameDiffers }
        return .putRole(role)
    }

    /// Continues a change with an outcome from the engine. Returns nil if the change waits again.
    func proceed(
        _ pending: inout PendingAuthChange, _ outcome: Outcome, ticket: Ticket
    ) -> Answer? {
        body.removeAll()
        switch outcome {
        case .readable: return plan(&pending, ticket)
        case .applied(.v2Event, _): return nextStep(&pending, ticket)
        case .applied(.v2Error(let error), _) where error.code == .nodeExists && pending.mayExist:
            return nextStep(&pending, ticket)
        case .applied(.v2Error(let error), _) where AuthPlan.isOutdated(by: error.code):
            guard pending.attemptsLeft > 0 else { return internalError() }
            pending.attemptsLeft -= 1
            return plan(&pending, ticket)
        case .applied, .refused, .answered: return internalError()
        case .memberChange: preconditionFailure("no conf change was proposed")
        }
    }

    /// Continues a change with the hash of its password.
    func proceed(
        _ pending: inout PendingAuthChange, hash: [UInt8]?, ticket: Ticket
    ) -> Answer? {
        body.removeAll()
        guard let hash else {
            authLog.error("cannot hash a password: this machine's libcrypt has no bcrypt")
            return internalError()
        }
        pending.hash = hash
        return plan(&pending, ticket)
    }

    private func plan(_ pending: inout PendingAuthChange, _ ticket: Ticket) -> Answer? {
        refreshGate()
        let outcome = AuthPlan.make(
            pending.change, hash: pending.hash, &gate.directory, gate.tree)
        switch outcome {
        case .ready(let plan):
            pending.end = .success(plan.answer)
            pending.steps = plan.steps[...]
            return propose(&pending, ticket)
        case .refused(let fault, let steps):
            pending.end = .failure(fault)
            pending.steps = steps[...]
            return propose(&pending, ticket)
        case .needsHash(let password):
            let server = NIOLoopBound(self, eventLoop: eventLoop)
            let isTaken = shared.passwords.submit(.hash(password)) { result in
                guard case .hash(let hash) = result else { return }
                server.eventLoop.execute { server.value.resume(ticket, hash: hash) }
            }
            return isTaken ? nil : busyAnswer()
        }
    }

    private func resume(_ ticket: Ticket, hash: [UInt8]?) {
        connection(of: ticket)?.resume(hash: hash, number: ticket.request)
        loop.flush()
    }

    private func nextStep(_ pending: inout PendingAuthChange, _ ticket: Ticket) -> Answer? {
        pending.steps.removeFirst()
        return propose(&pending, ticket)
    }

    private func propose(_ pending: inout PendingAuthChange, _ ticket: Ticket) -> Answer? {
        if let step = pending.steps.first {
            step.command.withView { propose($0, lifetime: nil, ticket: ticket) }
            return nil
        }
        switch pending.end {
        case .failure(let fault): return answer(to: fault)
        case .success(let end):
            authLog.notice("\(Self.note(on: pending.change))")
            if !end.body.isEmpty {
                body.append(end.body)
                body.append("\n")
            }
            return .json(end.isCreated ? .created : .ok)
        }
    }

    /// Returns the line for the log.
    private static func note(on change: AuthChange) -> String {
        func text(_ name: [UInt8]) -> String { String(decoding: name, as: UTF8.self) }
        return switch change {
        case .putUser(let user): "created or changed user \(text(user.name))"
        case .deleteUser(let name): "deleted user \(text(name))"
        case .putRole(let role): "created or changed role \(text(role.name))"
        case .deleteRole(let name): "deleted role \(text(name))"
        case .enable: "switched auth on"
        case .disable: "switched auth off"
        }
    }

    // MARK: - Answers

    func answer(to fault: AuthError) -> Answer {
        body.append("{\"message\":")
        fault.message.withUnsafeBytes { body.append(jsonString: $0) }
        body.append("}")
        return .json(fault.kind.status)
    }
}

/// A change of users, roles or the switch that is under way.
struct PendingAuthChange {
    let change: AuthChange
    var hash: [UInt8]?
    /// The remaining steps. The first has been proposed.
    var steps: ArraySlice<AuthPlan.Step> = []
    /// The answer after the last step.
    var end: Result<AuthPlan.Answer, AuthError> = .success(AuthPlan.Answer())
    /// How often the plan may still be made again.
    var attemptsLeft = 16

    init(_ change: AuthChange) { self.change = change }

    var mayExist: Bool { steps.first?.mayExist ?? false }
}

extension AuthError.Kind {
    fileprivate var status: Status {
        switch self {
        case .badRequest: .badRequest
        case .forbidden: .forbidden
        case .notFound: .notFound
        case .conflict: .conflict
        case .unreadable: .internalServerError
        case .tooLarge: .serviceUnavailable
        }
    }
}

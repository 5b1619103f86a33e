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
import V2Store

/// Checks the rights of clients. Source: `reference/client-api.md` §11.
///
/// A check returns nil if the request may go on, and otherwise what happens instead. A request that
/// has to wait is handled again from the start.
extension ClientServer {
    /// - Parameter key: the part of the path after `/v2/keys`.
    func checkKeys(
        _ request: ClientRequest, key: UnsafeRawBufferPointer, _ keys: KeysRequest, ticket: Ticket
    ) -> Handling? {
        let access = AuthDirectory.KeyAccess(
            key: key, isWrite: !keys.method.isRead, isRecursive: keys.isRecursive)
        do throws(AuthRefusal) {
            let instead = try check(request, ticket) { identity throws(AuthError) in
                guard try gate.directory.allows(identity, access, gate.tree) else {
                    return false
                }
                if keys.operation == .watch {
                    gate.watchAccess = .v2(identity, key: Array(key), isRecursive: keys.isRecursive)
                }
                return true
            }
            return instead ?? checkClosedKeys(request, ticket: ticket)
        } catch {
            return .answer(keysAnswer(to: error))
        }
    }

    /// Returns the common name in the caller's own certificate, if it may stand for a user.
    func commonName(of request: ClientRequest, _ ticket: Ticket) -> [UInt8]? {
        guard configuration.http.commonName != nil, !request.isForwarded else { return nil }
        return connection(of: ticket)?.http.commonName
    }

    /// Returns the user that the common name names, if any.
    private func certificateHolder(
        _ request: ClientRequest, _ ticket: Ticket
    ) throws(AuthError) -> AuthDirectory.Identity? {
        guard configuration.hasCommonNamesForV2, let name = commonName(of: request, ticket),
            let user = try gate.directory.user(name, gate.tree)
        else { return nil }
        return .user(name, hash: user.value.passwordHash)
    }

    /// Passes every request while v2 auth is off.
    func checkRootOfV2(_ request: ClientRequest, ticket: Ticket) -> Handling? {
        if engine.authRevision == gate.openRevision { return nil }
        do throws(AuthRefusal) {
            return try check(request, ticket) { identity throws(AuthError) in
                try gate.directory.isRoot(identity, gate.tree)
            }
        } catch {
            return .answer(answer(to: error))
        }
    }

    func check(
        _ request: ClientRequest, _ ticket: Ticket,
        _ allows: (AuthDirectory.Identity) throws(AuthError) -> Bool
    ) throws(AuthRefusal) -> Handling? {
        (gate.watchAccess, gate.user) = (nil, nil)
        // After a restart, the entry that enabled auth may not be applied yet.
        guard engine.servesReads else { return waitForStore(ticket) }
        // A write would wait for the next leader, whose log may have other users.
        let isAlone = engine.standing == .alone
        if isAlone, request.isWrite {
            engine.readLinearizably(ticket: ticket)
            return .waitsForStore
        }
        refreshGate()
        switch gate.mode {
        case .off:
            if !isAlone, !areKeysClosed { gate.openRevision = gate.revision }
            return nil
        case .unreadable(let fault): throw .unreadable(fault)
        case .on: break
        }
        guard let identity = try identify(request, ticket) else { return .waitsForCheck }
        if case .user(let name, _) = identity { gate.user = name }
        let isAllowed: Bool
        do throws(AuthError) { isAllowed = try allows(identity) } catch {
            throw .unreadable(error)
        }
        guard isAllowed else { throw .denied }
        return nil
    }

    func waitForStore(_ ticket: Ticket) -> Handling {
        engine.whenReadable(ticket: ticket)
        return .waitsForStore
    }

    /// Returns nil if the credentials have to be checked first.
    private func identify(
        _ request: ClientRequest, _ ticket: Ticket
    ) throws(AuthRefusal) -> AuthDirectory.Identity? {
        let header = request.head.authorization ?? ""
        if header.isEmpty {
            do throws(AuthError) { return try certificateHolder(request, ticket) ?? .guest } catch {
                throw .unreadable(error)
            }
        }
        guard let credentials = BasicCredentials(header: header) else { throw .denied }
        let hash: [UInt8]?
        do throws(AuthError) {
            hash = try gate.directory.user(credentials.name, gate.tree)?.value.passwordHash
        } catch {
            throw .unreadable(error)
        }
        switch verdict(on: credentials, hash, request.checked) {
        case .right:
            guard let hash else { preconditionFailure("without a user no password is right") }
            return .user(credentials.name, hash: hash)
        case .wrong: throw .denied
        case .mustWait(let seconds): throw .mustWait(seconds: seconds)
        case .unknown(let fingerprint):
            try checkPassword(fingerprint, credentials, hash, for: ticket)
            return nil
        }
    }

    private func verdict(
        on credentials: BasicCredentials, _ hash: [UInt8]?, _ checked: CheckedCredentials?
    ) -> CredentialCache.Verdict {
        // The user's entry may have changed since the check.
        if let checked, checked.hash == hash { return checked.isRight ? .right : .wrong }
        return gate.cache.verdict(
            of: credentials, hash: hash, now: MachineClock.monotonicNanoseconds)
    }

    private func checkPassword(
        _ fingerprint: CredentialCache.Fingerprint, _ credentials: BasicCredentials,
        _ hash: [UInt8]?, for ticket: Ticket
    ) throws(AuthRefusal) {
        guard gate.waiting[fingerprint]?.append(ticket) == nil else { return }
        let (shared, authLog, name) = (shared, authLog, credentials.name)
        let isTaken = shared.passwords.submit(.check(credentials.password, against: hash)) {
            result in
            guard case .isRight(let isRight) = result else { return }
            if !isRight {
                let name = String(decoding: name.prefix(64), as: UTF8.self)
                authLog.warning("wrong password, or no such user: \(name)")
            }
            shared.broadcast(
                CheckedPassword(fingerprint: fingerprint, name: name, hash: hash, isRight: isRight))
        }
        guard isTaken else { throw .busy }
        gate.waiting[fingerprint] = [ticket]
    }

    /// A password was checked, perhaps for a client of another event loop.
    func passwordChecked(_ result: CheckedPassword) {
        gate.cache.settle(
            result.fingerprint, of: result.name, hash: result.hash, isRight: result.isRight,
            now: MachineClock.monotonicNanoseconds)
        let checked = CheckedCredentials(hash: result.hash, isRight: result.isRight)
        for ticket in gate.waiting.removeValue(forKey: result.fingerprint) ?? [] {
            connection(of: ticket)?.resume(checked, number: ticket.request)
        }
        loop.flush()
    }

    // MARK: - Changes

    /// Takes up changes below `/2`.
    func refreshGate() {
        guard gate.revision != engine.authRevision else { return }
        // The keys come first, because they can bring a later revision.
        gate.tree = AuthDirectory.excerpt(of: engine.tree)
        gate.revision = engine.authRevision
        gate.directory.forget()
        do throws(AuthError) {
            let isOn = try gate.directory.isEnabled(gate.tree)
            note(isOn ? .on : .off)
        } catch {
            note(.unreadable(error))
        }
    }

    /// Ends the watches whose clients have lost their access.
    ///
    /// To be called before events are sent, and never while a request is handled: the end of a
    /// watch may start the next request of its connection.
    func recheckWatches() {
        refreshGate()
        gate.watchesRevision = gate.revision
        endWatches { !isAllowed($0) }
    }

    /// Whether a watch may begin now that the engine has registered it.
    func mayBegin(_ access: WatchAccess?) -> Bool {
        if engine.authRevision == gate.openRevision { return true }
        refreshGate()
        return isAllowed(access)
    }

    private func note(_ mode: AuthGate.Mode) {
        switch (gate.mode, mode) {
        case (.off, .off), (.on, .on): break
        case (_, .on): authLog.notice("auth is on")
        case (_, .off): authLog.notice("auth is off")
        case (_, .unreadable(let fault)):
            authLog.error(
                "no request is answered: \(String(decoding: fault.message, as: UTF8.self))")
        }
        gate.mode = mode
    }

    /// - Parameter access: nil if the watch was opened while auth was off.
    private func isAllowed(_ access: WatchAccess?) -> Bool {
        if case .off = gate.mode { return isAllowedByV3Auth(access) }
        guard case .on = gate.mode, case .v2(let identity, let key, let isRecursive)? = access
        else { return false }
        return key.withUnsafeBytes { key in
            let isAllowed = try? gate.directory.allows(
                identity, .init(key: key, isWrite: false, isRecursive: isRecursive), gate.tree)
            return isAllowed ?? false
        }
    }

    // MARK: - Answers

    func keysAnswer(to refusal: AuthRefusal) -> Answer {
        switch refusal {
        case .denied: return keysError(.unauthorized, cause: AuthGate.deniedText, index: 0)
        case .mustWait(let seconds):
            var answer = keysError(.unauthorized, cause: Self.text(seconds), index: 0)
            answer.status = .tooManyRequests
            return answer
        case .busy:
            var answer = keysError(.raftInternal, cause: busyText, index: 0)
            answer.status = .serviceUnavailable
            return answer
        case .unreadable(let fault):
            return keysError(
                .raftInternal, cause: String(decoding: fault.message, as: UTF8.self), index: 0)
        }
    }

    func answer(to refusal: AuthRefusal) -> Answer {
        switch refusal {
        case .denied: message(text: AuthGate.deniedText, Answer(.unauthorized, .json))
        case .mustWait(let seconds):
            message(text: Self.text(seconds), Answer(.tooManyRequests, .json))
        case .busy: busyAnswer()
        case .unreadable(let fault): answer(to: fault)
        }
    }

    func busyAnswer() -> Answer { message(text: busyText, .json(.serviceUnavailable)) }

    private static func text(_ seconds: Int) -> String {
        "auth: too many wrong passwords for this user; try again in \(seconds) s"
    }

    private var busyText: String {
        "auth: \(configuration.passwordsWaitingMax) password checks are already waiting; "
            + "retry with backoff"
    }
}

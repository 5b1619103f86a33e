import ClientPort
import GRPCServer
import MemberEngine
import Passwords
import StateMachine
import V3Model
import V3Store

/// Identifies the callers of one event loop. The first of these that a call has decides:
///
///     a token, bare or after `Bearer`    TokenVerifier
///     `Basic` and a password             PasswordChecks; etcd does not take this
///     a verified certificate             its common name
final class Callers {
    typealias Completion = (Result<Caller, V3Error>) -> Void

    private unowned let v3: V3Loop
    private let authenticator: Authenticator
    private var verifier: TokenVerifier
    let passwords: PasswordChecks
    /// Logins have a queue of their own, so that they do not wait for large ranges.
    let signatures: LongReads

    init(_ v3: V3Loop) {
        (self.v3, authenticator) = (v3, v3.member.settings.authenticator)
        verifier = TokenVerifier(authenticator)
        passwords = PasswordChecks(v3, authenticator.passwords)
        signatures = LongReads(v3)
    }

    /// - Parameter mayWait: false once this member has caught up for the call.
    func identify(
        _ metadata: CallMetadata, in users: UserTable, mayWait: Bool = true,
        then: @escaping Completion
    ) {
        guard let header = metadata.token, !header.isEmpty else {
            return then(.success(certificateHolder(metadata, users)))
        }
        let isBearer = header.utf8.starts(with: "Bearer ".utf8)
        let token = isBearer ? String(decoding: header.utf8.dropFirst(7), as: UTF8.self) : header
        if users.isEnabled, let caller = caller(of: token, users) {
            // A JWT of root would otherwise outlast its password, and could set another.
            return then(
                users.hasNewPassword(since: caller) ? .failure(.authRevisionOld) : .success(caller))
        }
        // Another member may have given the token out, or even switched auth on, a moment ago.
        if mayWait, let simple = SimpleToken(token),
            simple.index >= v3.engine.appliedAt.raftIndex + (v3.outline.logMode.admitsEtcds ? 0 : 1)
        {
            return identifyAfterCatchingUp(metadata, then)
        }
        guard users.isEnabled else { return then(.success(Caller())) }
        guard let credentials = BasicCredentials(header: token), authenticator.takesPasswords else {
            return then(.failure(.invalidAuthToken))
        }
        identify(credentials, users, then)
    }

    private func certificateHolder(_ metadata: CallMetadata, _ users: UserTable) -> Caller {
        guard users.isEnabled, let name = metadata.commonName, !name.isEmpty else {
            return Caller()
        }
        return Caller(timeless: String(exactBytes: name.utf8))
    }

    private func caller(of token: String, _ users: UserTable) -> Caller? {
        verifier.caller(
            of: token, in: users, now: v3.loop.clock.monotonic,
            unixSeconds: v3.loop.clock.wall / 1_000_000_000)
    }

    private func identifyAfterCatchingUp(_ metadata: CallMetadata, _ then: @escaping Completion) {
        let ticket = v3.ticket { [self] outcome in
            if case .refused(let refusal) = outcome { return then(.failure(V3Error(refusal))) }
            identify(metadata, in: v3.outline.users, mayWait: false, then: then)
        }
        v3.engine.readLinearizably(ticket: ticket)
    }

    private func identify(
        _ credentials: BasicCredentials, _ users: UserTable, _ then: @escaping Completion
    ) {
        let name = String(exactBytes: credentials.name)
        // With this revision, a change of the password during the check refuses the call.
        let caller = Caller(username: name, authRevision: users.revision)
        passwords.check(credentials, against: users.user(name)?.password) { verdict in
            switch verdict {
            case .right: then(.success(caller))
            case .wrong: then(.failure(.invalidAuthToken))
            case .busy: then(.failure(.tooManyRequests))
            }
        }
    }
}

import GRPCServer
import Passwords
import Platform
import StateMachine
import V3Model
import V3Store

/// One call of `Authenticate`.
///
///     linearizable read ─▶ check the password ─┬─ simple: log the token's hash ─┬▶ answer, if the
///                                              └─ JWT: sign ────────────────────┘  password stands
struct LoginCall {
    let v3: V3Loop
    let call: any Call
    let request: AuthenticateRequest

    private var authenticator: Authenticator { v3.member.settings.authenticator }

    func start() {
        let credentials = BasicCredentials(
            name: request.name.exactBytes, password: request.password.exactBytes)
        v3.readOutline(isSerializable: false, for: call) { outline throws(V3Error) in
            guard outline.users.isEnabled else { return logInAsRootOfV2(credentials) }
            let user = outline.users.user(request.name)
            if user?.options?.noPassword == true { throw .userHasNoPassword }
            v3.callers.passwords.check(credentials, against: user?.password) { verdict in
                guard verdict == .right, let hash = user?.password else {
                    return call.finish(verdict == .busy ? .tooManyRequests : .authFailed)
                }
                issueToken(checked: hash)
            }
        }
    }

    /// Clients send the token with each call, so `V2RootGuard` gets the credentials on any member.
    private func logInAsRootOfV2(_ credentials: BasicCredentials) {
        V2RootGuard(v3: v3).check(credentials) { verdict in
            guard verdict == .right else { return call.finish(.authNotEnabled) }
            answer(token: credentials.header)
        }
    }

    private func issueToken(checked hash: [UInt8]) {
        guard call.isOpen else { return }
        switch authenticator.tokens {
        case .off: call.finish(.authFailed)
        case .simple: issueSimpleToken(hash)
        case .web(let key): issueWebToken(hash, key)
        }
    }

    private func issueSimpleToken(_ hash: [UInt8]) {
        var token = SimpleToken()
        let sharesLog = v3.outline.logMode.admitsEtcds
        let proof = sharesLog ? token.etcdProof : token.proof
        let entry = InternalAuthenticateRequest(name: request.name, simpleToken: proof)
        v3.propose(.auth(.authenticate(entry)), by: Caller(), for: call) {
            _, _ throws(V3Error) in
            guard let login = try users(with: hash).login(withProof: proof) else {
                throw .authFailed
            }
            token.index = sharesLog ? login.index - 1 : login.index
            authenticator.issued(login, now: MachineClock.monotonicNanoseconds)
            answer(token: token.text)
        }
    }

    private func issueWebToken(_ hash: [UInt8], _ key: WebTokenKey) {
        call.attempt { () throws(V3Error) in
            let token = WebToken(
                Caller(username: request.name, authRevision: try users(with: hash).revision),
                expiresAt: WallClock.unixNanoseconds / 1_000_000_000 + authenticator.lifetimeSeconds
            )
            v3.callers.signatures.run(for: call, { token.text(signedBy: key) }) { text in
                guard let text else { return call.finish(Self.cannotSign) }
                answer(token: text)
            }
        }
    }

    private static let cannotSign = V3Error(
        code: 2, message: "auth: token signing attempted with verify-only key")

    /// Returns the present users, unless the password has changed since its check.
    private func users(with hash: [UInt8]) throws(V3Error) -> UserTable {
        let users = v3.outline.users
        guard users.user(request.name)?.password == hash else { throw .authFailed }
        return users
    }

    private func answer(token: String) {
        let header = v3.header(revision: v3.outline.revision)
        call.reply(AuthenticateResponse(header: header, token: token))
    }
}

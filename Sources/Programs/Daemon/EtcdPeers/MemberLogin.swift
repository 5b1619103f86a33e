import Logging
import MemberDriver
import MemberEngine
import NIOCore
import Platform
import RaftModel
import StateMachine
import V3API
import V3Model

/// Gives this member a token of root, without which an etcd sends no database or role. Each member
/// issues tokens for its clients in the same way. Used on the engine's event loop.
struct MemberLogin {
    private static let pause = TimeAmount.milliseconds(100)
    private static let pausesMax = 50

    let engine: Engine
    let authenticator: Authenticator
    let eventLoop: any EventLoop
    /// Requests a turn of the engine.
    let wake: () -> Void

    /// Calls `then` with nil if this member cannot issue a token now.
    func issueToken(then: @escaping (String?) -> Void) {
        let user = engine.state.administrator
        engine.configuration.serverLog.info("logging in at an etcd as \(user.username)")
        switch authenticator.tokens {
        case .off: then(nil)
        case .web(let key):
            let end = WallClock.unixNanoseconds / 1_000_000_000 + authenticator.lifetimeSeconds
            then(WebToken(user, expiresAt: end).text(signedBy: key))
        case .simple:
            var token = SimpleToken()
            let login = InternalAuthenticateRequest(
                name: user.username, simpleToken: token.etcdProof)
            let data = engine.proposeForEtcds(.v3(.auth(.authenticate(login))))
            wake()
            awaitCommit(of: data, after: engine.commitIndex, pausesLeft: Self.pausesMax) { index in
                guard let index else { return then(nil) }
                token.index = index - 1
                // An etcd waits only for the entry before the login's.
                later { then(token.text) }
            }
        }
    }

    /// A member that is being repaired applies nothing, so it searches its log.
    private func awaitCommit(
        of data: [UInt8], after index: UInt64, pausesLeft: Int, then: @escaping (UInt64?) -> Void
    ) {
        let found = engine.committedEntries(after: index).first { $0.data == data }
        guard found == nil, pausesLeft > 0 else { return then(found?.index) }
        later { [seen = engine.commitIndex] in
            awaitCommit(of: data, after: seen, pausesLeft: pausesLeft - 1, then: then)
        }
    }

    private func later(_ step: @escaping () -> Void) {
        eventLoop.assumeIsolated().scheduleTask(in: Self.pause, step)
    }
}

import NIOCore
import PeerTransport
import StateMachine

/// The response to one corruption check of an etcd. Used on the engine's event loop.
///
/// A wrong hash, or a revision above the leader's, raises CORRUPT and stops all writes. A refusal
/// only gives a warning. So the response has a hash that an etcd has just told, and its revision.
final class ConfirmedHash {
    /// An etcd that is starting serves no call before it has this response.
    private static let patience = TimeAmount.milliseconds(250)

    private let revision: Int64
    private var respond: ((EtcdCall.Response) -> Void)?
    private var own: KeyHash?
    private var told: [KeyHash] = []

    init(at revision: Int64, respond: @escaping (EtcdCall.Response) -> Void) {
        (self.revision, self.respond) = (revision, respond)
    }

    func take(own hash: KeyHash, on eventLoop: any EventLoop) {
        own = hash
        respondIfConfirmed()
        eventLoop.assumeIsolated().scheduleTask(in: Self.patience) { [self] () -> Void in
            respond.take()?(.init(503, text: "no etcd confirms this member's hash"))
        }
    }

    func take(ofEtcd hash: KeyHash?) {
        if let hash { told.append(hash) }
        respondIfConfirmed()
    }

    private func respondIfConfirmed() {
        guard let own, told.contains(where: { $0.matches(own) == true }) else { return }
        respond.take()?(own.response(at: revision, newest: revision))
    }
}

import Addresses
import Cluster
import MemberDriver
import MemberEngine
import NIOCore
import NIOPosix
import PeerTransport
import RaftModel
import Sockets
import V3Model

/// One attempt to get an etcd's database, as `etcdctl snapshot save` does. Used on the engine's
/// event loop.
///
///     Status, which shows that the URL leads to that member ─▶ Snapshot
///     refused ─▶ once more, with a token
final class DatabaseFetch {
    typealias Completion = (EtcdAccessError?) -> Void

    private let source: Member
    private let ports: EtcdClientPorts
    private let login: MemberLogin
    private let write: EtcdPeerIO.DatabaseSink
    private var token: String?
    private var wasRefused = false
    private var hasWritten = false

    init(
        of source: Member, _ ports: EtcdClientPorts, _ login: MemberLogin,
        write: @escaping EtcdPeerIO.DatabaseSink
    ) {
        (self.source, self.ports, self.login, self.write) = (source, ports, login, write)
    }

    func run(then: @escaping Completion) {
        // etcd 3.5 also serves gRPC on a peer port without TLS.
        let urls = source.clientURLs + source.peerURLs.filter { $0.hasPrefix("http:") }
        ports.call(source.id, at: urls, download) { [self] result in
            guard case .failure(let error) = result else { return then(nil) }
            guard wasRefused, token == nil, !hasWritten else { return then(error) }
            login.issueToken { [self] issued in
                guard let issued else {
                    return then(EtcdAccessError("\(error), and this member cannot issue a token"))
                }
                token = issued
                run(then: then)
            }
        }
    }

    private func download(by route: EtcdClientPorts.Route) -> EventLoopFuture<Void> {
        let loop = login.eventLoop
        guard !hasWritten else {
            return loop.makeFailedFuture(EtcdAccessError("it has broken off"))
        }
        var header: ResponseHeader?
        return call("Status", by: route) { messages in
            header = header ?? messages.first.flatMap { try? StatusResponse.decode($0).header }
            return loop.makeSucceededVoidFuture()
        }.assumeIsolated().flatMap { [self] in
            guard header?.memberID == source.id.rawValue,
                header?.clusterID == login.engine.clusterID.rawValue
            else { return loop.makeFailedFuture(EtcdAccessError("\(route.url) is another server")) }
            return call("Snapshot", by: route, consume: save)
        }.always { [self] result in
            if case .failure(is GRPCDownload.Refusal) = result { wasRefused = true }
        }.nonisolated()
    }

    private func save(_ messages: [[UInt8]]) -> EventLoopFuture<Void> {
        guard !messages.isEmpty else { return login.eventLoop.makeSucceededVoidFuture() }
        hasWritten = true
        return NIOThreadPool.singleton.runIfActive(eventLoop: login.eventLoop) { [write] in
            for message in messages { try write(SnapshotResponse.decode(message).blob) }
        }
    }

    private func call(
        _ method: String, by route: EtcdClientPorts.Route, consume: @escaping GRPCDownload.Consumer
    ) -> EventLoopFuture<Void> {
        let security = route.security(usesHTTP2: true)
        return Dialer(eventLoop: login.eventLoop, security: security, silenceMax: .seconds(30))
            .connect(to: route.url, timeout: .seconds(5))
            .flatMapErrorThrowing {
                throw EtcdAccessError("\(route.url): \(DialError.text(of: $0))")
            }
            .assumeIsolated().flatMap { [token] channel in
                GRPCDownload.run(
                    "/etcdserverpb.Maintenance/\(method)", token: token, on: channel, to: route.url,
                    consume: consume)
            }.nonisolated()
    }
}

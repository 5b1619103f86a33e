import Addresses
import Cluster
import MemberDriver
import MemberEngine
import NIOCore
import NIOPosix
import PeerTransport
import RaftModel
import Sockets
import StateMachine
import V3Model

/// One attempt to call an etcd as root. Used on the engine's event loop.
///
///     Status, which shows that the URL leads to that member ─▶ the calls
///     refused ─▶ once more, with a token
final class RootCalls {
    private typealias Route = EtcdClientPorts.Route

    private let source: Member
    private let ports: EtcdClientPorts
    private let login: MemberLogin
    private var token: String?
    private var wasRefused = false
    private var hasWritten = false

    init(to source: Member, _ ports: EtcdClientPorts, _ login: MemberLogin) {
        (self.source, self.ports, self.login) = (source, ports, login)
    }

    /// Gets the database, as `etcdctl snapshot save` does.
    func fetchDatabase(
        into write: @escaping EtcdPeerIO.DatabaseSink,
        then: @escaping (Result<Void, EtcdAccessError>) -> Void
    ) {
        run(then) { [self] route in
            call("Maintenance/Snapshot", by: route) { self.save($0, by: write) }
        }
    }

    func ask(_ probes: [AuthProbe], then: @escaping (Result<[[UInt8]], EtcdAccessError>) -> Void) {
        run(then) { [self] route in
            // One after the other, so that a refusal costs one entry in the log.
            probes.reduce(login.eventLoop.makeSucceededFuture([[UInt8]]())) { earlier, probe in
                earlier.assumeIsolated().flatMap { responses in
                    self.response(to: "Auth/\(probe.method.rawValue)", probe.request, by: route)
                        .map { responses + [$0] }
                }.nonisolated()
            }
        }
    }

    private func run<Value: Sendable>(
        _ then: @escaping (Result<Value, EtcdAccessError>) -> Void,
        calls: @escaping (Route) -> EventLoopFuture<Value>
    ) {
        // etcd 3.5 also serves gRPC on a peer port without TLS.
        let urls = source.clientURLs + source.peerURLs.filter { $0.hasPrefix("http:") }
        ports.call(source.id, at: urls) { [self] route in
            attempt(calls, by: route)
        } then: { [self] result in
            guard case .failure(let error) = result, wasRefused, token == nil, !hasWritten else {
                return then(result)
            }
            login.issueToken { [self] issued in
                guard let issued else {
                    var text = "\(error), and this member cannot issue a token"
                    // Its log may have no room for the login.
                    if login.engine.isDamaged, login.engine.leader != .none {
                        text += ". If that lasts, remove it, and add it with an empty data dir"
                    }
                    return then(.failure(.init(text)))
                }
                token = issued
                run(then, calls: calls)
            }
        }
    }

    private func attempt<Value: Sendable>(
        _ calls: @escaping (Route) -> EventLoopFuture<Value>, by route: Route
    ) -> EventLoopFuture<Value> {
        let loop = login.eventLoop
        guard !hasWritten else {
            return loop.makeFailedFuture(EtcdAccessError("it has broken off"))
        }
        return response(to: "Maintenance/Status", by: route).assumeIsolated().flatMap {
            [self] status -> EventLoopFuture<Value> in
            let header = try? StatusResponse.decode(status).header
            guard header?.memberID == source.id.rawValue,
                header?.clusterID == login.engine.clusterID.rawValue
            else { return loop.makeFailedFuture(EtcdAccessError("\(route.url) is another server")) }
            return calls(route)
        }.always { [self] result in
            if case .failure(is GRPCDownload.Refusal) = result { wasRefused = true }
        }.nonisolated()
    }

    private func save(_ messages: [[UInt8]], by write: @escaping EtcdPeerIO.DatabaseSink)
        -> EventLoopFuture<Void>
    {
        guard !messages.isEmpty else { return login.eventLoop.makeSucceededVoidFuture() }
        hasWritten = true
        return NIOThreadPool.singleton.runIfActive(eventLoop: login.eventLoop) {
            for message in messages { try write(SnapshotResponse.decode(message).blob) }
        }
    }

    private func response(to method: String, _ request: [UInt8] = [], by route: Route)
        -> EventLoopFuture<[UInt8]>
    {
        var first: [UInt8]?
        return call(method, request, by: route) { [login] messages in
            first = first ?? messages.first
            return login.eventLoop.makeSucceededVoidFuture()
        }.assumeIsolated().map { first ?? [] }.nonisolated()
    }

    private func call(
        _ method: String, _ request: [UInt8] = [], by route: Route,
        consume: @escaping GRPCDownload.Consumer
    ) -> EventLoopFuture<Void> {
        let security = route.security(usesHTTP2: true)
        return Dialer(eventLoop: login.eventLoop, security: security, silenceMax: .seconds(30))
            .connect(to: route.url, timeout: .seconds(5))
            .flatMapErrorThrowing {
                throw EtcdAccessError("\(route.url): \(DialError.text(of: $0))")
            }
            .assumeIsolated().flatMap { [token] channel in
                GRPCDownload.run(
                    "/etcdserverpb.\(method)", request, token: token, on: channel, to: route.url,
                    consume: consume)
            }.nonisolated()
    }
}

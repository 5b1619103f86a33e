import Addresses
import Cluster
import Logging
import MemberDriver
import NIOCore
import NIOPosix
import PeerTransport
import RaftModel
import Sockets
import TLS

/// Finds a way to an etcd's client port. Used on the engine's event loop.
///
/// No flag names a certificate for such calls, so those of both ports are tried.
final class EtcdClientPorts {
    struct Route: Equatable, Sendable {
        let url: EndpointURL
        fileprivate let files: TLSFiles?

        /// Reads the files for each connection, so new ones count at once.
        func security(usesHTTP2: Bool) -> TransportSecurity {
            guard var files else { return TransportSecurity() }
            files.callsByHTTP2 = usesHTTP2
            return TransportSecurity(prepareClient: { [files] channel, url in
                NIOThreadPool.singleton.runIfActive(eventLoop: channel.eventLoop) {
                    try PortSecurity(files, logger: Logger(label: "etcdhttp"))
                }.flatMapThrowing { try $0.call(channel, host: url.host) }.flatMap { $0 }
                    .always { if case .failure = $0 { channel.close(promise: nil) } }
            })
        }
    }

    private let identities: [TLSFiles]
    private var lastGood: [MemberID: Route] = [:]

    /// - Parameter ports: the files of this member's ports.
    init(_ ports: [TLSFiles]) {
        let authorities = ports.flatMap(\.trustedCAs)
        let isSelfSigned = ports.contains { $0.port == .client && $0.isSelfSigned }
        identities =
            ports.map {
                TLSFiles(
                    port: $0.port, certificate: $0.callingCertificate ?? $0.certificate,
                    key: $0.callingKey ?? $0.key, trustedCAs: authorities,
                    isSelfSigned: isSelfSigned, makesCalls: true)
            } + (ports.contains(where: \.requiresClientCertificate) ? [] : [TLSFiles(port: .none)])
    }

    /// Tries one route after the other, and reports the first failure if all fail.
    func call<Value: Sendable>(
        _ member: MemberID, at urls: [String], _ call: @escaping (Route) -> EventLoopFuture<Value>,
        then: @escaping (Result<Value, EtcdAccessError>) -> Void
    ) {
        let all = urls.compactMap { try? EndpointURL($0) }.flatMap { url in
            url.scheme == .https
                ? identities.map { Route(url: url, files: $0) } : [Route(url: url, files: nil)]
        }
        let preferred = lastGood.removeValue(forKey: member)
        func attempt(_ routes: ArraySlice<Route>, after failure: String?) {
            guard let route = routes.first else {
                return then(.failure(EtcdAccessError(failure ?? "it has no client URL")))
            }
            call(route).assumeIsolated().whenComplete { [self] result in
                do {
                    let value = try result.get()
                    lastGood[member] = route
                    then(.success(value))
                } catch let refusal as GRPCDownload.Refusal {
                    // This route has come further than those that gave no connection.
                    attempt(routes.dropFirst(), after: "\(route.url): \(refusal)")
                } catch {
                    attempt(routes.dropFirst(), after: failure ?? "\(error)")
                }
            }
        }
        attempt(all.filter { $0 == preferred }[...] + all.filter { $0 != preferred }, after: nil)
    }
}

internal import Foundation
internal import NIOCore
internal import NIOSSL

/// Chooses the pool for a server, by the way in which its certificate has to be verified.
///
///     the usual pool              BoringSSL verifies the chain, and swift-nio-ssl the host
///     an underscore, or a socket  BoringSSL verifies the chain, and `isFor` the host
///     a pinned host               its certificate must be one of the CA file, and for the host
///
/// A host for which the CA file has a certificate is pinned after its chain was refused, or at once
/// if the file has no authority.
struct PoolSelector: Sendable {
    let certificates: LoadedCertificates
    private let anchors: TrustAnchors?
    private let tls: TLSConfiguration
    private let connectTimeout: TimeAmount
    private let usual: ConnectionPool
    private var checked: [ServerName: ConnectionPool] = [:]
    private var pinned: [ServerName: ConnectionPool] = [:]

    private static let hostsMax = 64

    init(_ certificates: LoadedCertificates, connectTimeout: TimeAmount) {
        (self.certificates, self.connectTimeout) = (certificates, connectTimeout)
        anchors = certificates.trusted.map { TrustAnchors($0, now: time(nil)) }
        var tls = certificates.configuration(trusting: anchors?.roots ?? .default)
        if certificates.files.offersHTTP2 { tls.applicationProtocols = ["h2"] }
        self.tls = tls
        usual = ConnectionPool(tls, connectTimeout: connectTimeout)
    }

    /// - Parameter host: nil without TLS.
    mutating func pool(for host: ServerName?) -> ConnectionPool {
        guard let host, !certificates.files.acceptsAnyServer else { return usual }
        if let anchors, time(nil) >= anchors.changesAt { replace(certificates) }
        if let pool = pinned[host] ?? checked[host] { return pool }
        if tls.trustRoots == .certificates([]), let pool = pin(host) { return pool }
        guard host.needsOwnCheck else { return usual }
        let pool = pool(.noHostnameVerification) { leaf in
            guard let leaf, host.hosts.contains(where: leaf.isFor) else {
                throw TransportError(.wrongHost)
            }
        }
        if checked.count >= Self.hostsMax { checked.removeAll() }
        checked[host] = pool
        return pool
    }

    /// Running requests keep their pools.
    mutating func replace(_ certificates: LoadedCertificates) {
        self = PoolSelector(certificates, connectTimeout: connectTimeout)
    }

    /// Changes to the other way of trusting `host`, if there is one.
    mutating func noteUntrusted(_ host: ServerName, by refusing: ConnectionPool) {
        // Another request may have made the change.
        guard refusing === pool(for: host), tls.trustRoots != .certificates([]) else { return }
        if pinned.removeValue(forKey: host) == nil { _ = pin(host) }
    }

    /// Returns nil if the CA file has no certificate for `host`.
    private mutating func pin(_ host: ServerName) -> ConnectionPool? {
        let leaves = host.hosts.flatMap { anchors?.leaves(for: $0) ?? [] }
        guard !leaves.isEmpty else { return nil }
        if pinned.count >= Self.hostsMax { pinned.removeAll() }
        // The handshake proves that the server has the certificate's key, also in this mode.
        pinned[host] = pool(.none) { leaf in
            guard let leaf, leaves.contains(leaf) else { throw TransportError(.untrusted) }
        }
        return pinned[host]
    }

    /// Names the CA file, to follow the description of an untrusted certificate.
    var trustText: String {
        guard let path = certificates.files.trustedAuthorities else { return "" }
        let dates = ", which has a certificate that has expired or is not valid yet"
        return " in \(path)\(anchors?.omitsSome == true ? dates : "")"
    }

    private func pool(
        _ verification: CertificateVerification, check: @escaping ConnectionPool.Check
    ) -> ConnectionPool {
        var tls = tls
        tls.certificateVerification = verification
        return ConnectionPool(tls, connectTimeout: connectTimeout, check: check)
    }
}

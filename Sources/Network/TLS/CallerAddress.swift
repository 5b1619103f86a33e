internal import NIOCore
internal import NIOPosix
internal import Synchronization
internal import TextFormats

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Musl)
    internal import Musl
#endif

/// Compares the address of a caller with the names in its certificate, by the rule of etcd 3.
///
///     no addresses and no DNS names                     any caller
///     an address                                        that address
///     a DNS name                                        the addresses that it resolves to
///     a DNS name, also with a wildcard                  an address whose reverse lookup gives it
struct CallerAddress: Sendable {
    private let socket: SocketAddress
    let text: String

    /// A resolver that hangs must not let lookups pile up.
    private static let lookupsMax = 256
    private static let lookups = Atomic(0)
    private static let namesMax = 100

    /// Returns nil unless the channel has an IP address at its other end.
    init?(of channel: any Channel) {
        guard let text = channel.remoteAddress?.ipAddress?.withoutIPv4Mapping,
            let socket = try? SocketAddress(ipAddress: text, port: 0)
        else { return nil }
        (self.socket, self.text) = (socket, text)
    }

    /// The future is complete at once unless DNS names have to be looked up.
    func isNamed(in certificate: CertificateFacts, on loop: any EventLoop) -> EventLoopFuture<Bool>
    {
        let names = certificate.dnsNames
        if certificate.addresses.contains(text) { return loop.makeSucceededFuture(true) }
        if names.isEmpty { return loop.makeSucceededFuture(certificate.addresses.isEmpty) }
        let isAllowed = Self.lookups.add(1, ordering: .relaxed).newValue <= Self.lookupsMax
        let result =
            isAllowed
            ? NIOThreadPool.singleton.runIfActive(eventLoop: loop) { self.isOne(of: names) }
            : loop.makeSucceededFuture(false)
        return result.always { _ in Self.lookups.subtract(1, ordering: .relaxed) }
    }

    /// Resolves the names, which blocks.
    private func isOne(of names: [String]) -> Bool {
        let names = names.prefix(Self.namesMax).map { $0.lowercased() }
        if names.contains(where: { !$0.hasPrefix("*.") && isAddress(of: $0) }) { return true }
        guard let own = reverseName()?.lowercased() else { return false }
        return names.contains { $0 == own || ($0.hasPrefix("*.") && own.hasSuffix($0.dropFirst())) }
    }

    private func isAddress(of name: String) -> Bool {
        // The resolver would cut the name at a zero byte.
        guard !name.utf8.contains(0) else { return false }
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(name, nil, nil, &list) == 0, let list else { return false }
        defer { freeaddrinfo(list) }
        return sequence(first: list) { $0.pointee.ai_next }.contains { entry in
            Self.host(entry.pointee.ai_addr, entry.pointee.ai_addrlen, NI_NUMERICHOST) == text
        }
    }

    private func reverseName() -> String? {
        socket.withSockAddr { address, size in Self.host(address, socklen_t(size), NI_NAMEREQD) }
    }

    private static func host(
        _ address: UnsafePointer<sockaddr>?, _ size: socklen_t, _ flags: Int32
    ) -> String? {
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        guard getnameinfo(address, size, &text, socklen_t(text.count), nil, 0, flags) == 0 else {
            return nil
        }
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}

package import NIOCore

package typealias HostTable = LookupTable<SocketAddress>

extension HostTable {
    /// Asks `server` before the system.
    package convenience init(asking server: ResolverSettings) {
        self.init { host, isKnown in
            DNSResolver(server).firstAddress(of: host).map { .success([$0]) }
                ?? SystemResolver.addresses(of: host, isKnown: isKnown)
        }
    }
}

extension [SocketAddress] {
    /// etcd listens on, and compares, the first of these.
    package var ipv4First: [SocketAddress] {
        filter { $0.protocol == .inet } + filter { $0.protocol != .inet }
    }

    package func with(port: Int) -> [SocketAddress] {
        map { address in
            var address = address
            address.port = port
            return address
        }
    }
}

/// A member's name, data dir and URLs, from which its command line follows. kvd and etcd take the
/// same. A flag that follows these replaces them.
package struct MemberSetup: Sendable {
    /// The source from which a member learns its cluster.
    package enum Origin: Sendable {
        /// It founds a cluster of one.
        case alone
        /// It founds a cluster of these members, which include it.
        case new([MemberSetup])
        /// It joins these members, which include it.
        case existing([MemberSetup])
        /// Other flags name the members, such as `--discovery`.
        case otherFlags
        /// Its data dir has them, and its own peer URL.
        case dataDirectory
    }

    package var name: String
    package var dataDirectory: String
    package var logPath: String
    package let clientPort: Int
    package let peerPort: Int
    package var clientURL: String
    package var listenPeerURL: String
    /// The URL by which the other members reach it, which may be a proxy's.
    package var peerURL: String

    /// With these flags an election takes 0.2 s.
    package static let fastTiming = ["--heartbeat-interval", "20", "--election-timeout", "200"]
    /// For members that have long turns, such as those with TLS.
    package static let slowTiming = ["--heartbeat-interval", "50", "--election-timeout", "500"]

    /// The data dir is `NAME.etcd` in `folder`, and the log `NAME.log`.
    ///
    /// - Parameter ports: of loopback, for clients and for peers; nil for free ones.
    package init(
        _ name: String = "m1", in folder: TemporaryDirectory, dataDirectory: String? = nil,
        ports: [Int]? = nil, scheme: String = "http"
    ) throws {
        let ports = try ports ?? FreePorts.take(2)
        (self.name, clientPort, peerPort) = (name, ports[0], ports[1])
        self.dataDirectory = dataDirectory ?? folder.path("\(name).etcd")
        logPath = folder.path("\(name).log")
        clientURL = "\(scheme)://127.0.0.1:\(ports[0])"
        listenPeerURL = "\(scheme)://127.0.0.1:\(ports[1])"
        peerURL = listenPeerURL
    }

    /// Makes the other members reach it through `proxy`.
    package mutating func advertise(_ proxy: PeerProxy, as number: Int, host: String = "127.0.0.1")
        throws
    {
        peerURL = "http://\(host):\(try proxy.listen(for: number, at: peerPort))"
    }

    package func arguments(_ origin: Origin = .alone) -> [String] {
        let own = [
            "--name", name, "--data-dir", dataDirectory, "--listen-client-urls", clientURL,
            "--advertise-client-urls", clientURL, "--listen-peer-urls", listenPeerURL,
        ]
        let advertising = own + ["--initial-advertise-peer-urls", peerURL]
        switch origin {
        case .dataDirectory: return own
        case .otherFlags: return advertising
        case .alone: return arguments(.new([self]))
        case .new(let members): return advertising + ["--initial-cluster", Self.list(members)]
        case .existing(let members):
            return arguments(.new(members)) + ["--initial-cluster-state", "existing"]
        }
    }

    /// Returns the value of `--initial-cluster`.
    package static func list(_ members: [MemberSetup]) -> String {
        members.map { "\($0.name)=\($0.peerURL)" }.joined(separator: ",")
    }
}

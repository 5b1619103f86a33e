internal import NIOHTTP1
package import RaftModel

/// A request that etcds 3 send each other on the peer port, beside Raft's messages.
///
/// Source: `docs/reference/peer-protocol.md`, the section on etcd 3.
package struct EtcdCall: Equatable, Sendable {
    package enum Route: Equatable, Sendable {
        case renewLease
        case timeOfLease
        case hashKV
        case downgrade
        case promote(MemberID)
    }

    package struct Response: Sendable {
        package var status: Int
        package var body: [UInt8]

        package init(_ status: Int, _ body: [UInt8]) { (self.status, self.body) = (status, body) }

        package init(_ status: Int, text: String) { self.init(status, Array((text + "\n").utf8)) }
    }

    static let bodyBytesMax = 4096
    private static let promotion = "/members/promote/"

    package var route: Route
    package var body: [UInt8]
    /// The token of the user who has asked for a promotion.
    package var token: String?

    package init(_ route: Route, body: [UInt8] = []) { (self.route, self.body) = (route, body) }

    /// Returns nil for any other path.
    init?(path: Substring) {
        let routes = [Route.renewLease, .timeOfLease, .hashKV, .downgrade]
        if let route = routes.first(where: { EtcdCall($0).path == path }) {
            self.init(route)
        } else if path.hasPrefix(Self.promotion),
            let id = UInt64(path.dropFirst(Self.promotion.count))
        {
            self.init(.promote(MemberID(id)))
        } else {
            return nil
        }
    }

    var path: String {
        switch route {
        case .renewLease: "/leases"
        case .timeOfLease: "/leases/internal"
        case .hashKV: "/members/hashkv"
        case .downgrade: "/downgrade/enabled"
        case .promote(let id): "\(Self.promotion)\(id.rawValue)"
        }
    }

    var method: HTTPMethod { route == .hashKV || route == .downgrade ? .GET : .POST }
}

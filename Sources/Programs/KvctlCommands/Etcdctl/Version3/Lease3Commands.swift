import KVClient
import V3Model

/// The group `lease`.
enum Lease3Commands {
    private typealias ID = KVClient.V3.LeaseID

    static let all = [
        Etcdctl3Command("lease grant TTL", "creates a lease that lasts for TTL seconds", grant),
        Etcdctl3Command("lease revoke ID", "revokes a lease, and deletes its keys", revoke),
        Etcdctl3Command(
            "lease timetolive ID", "prints the time that a lease has left",
            flags: [GoFlag("keys", usage: "prints its keys too")], timeToLive),
        Etcdctl3Command("lease list", "lists all leases", list),
        Etcdctl3Command(
            "lease keep-alive ID", "renews a lease until it is revoked",
            flags: [GoFlag("once", usage: "renews it once")], keepAlive),
    ]

    private static func id(_ context: Etcdctl3Context) throws -> ID {
        ID(rawValue: try Etcdctl3Context.id(context.arguments[0].text, of: "lease"))
    }

    /// Go's client has the fields of the header in the same object as `rest`.
    private static func json(_ header: ResponseHeader, _ rest: String) -> String {
        header == ResponseHeader() ? "{\(rest)}" : "\(header.goJSON.dropLast()),\(rest)}"
    }

    private static func grant(_ context: Etcdctl3Context) async throws {
        let text = context.arguments[0].text
        guard let ttl = Int64(text) else {
            throw Etcdctl3Error.usage("bad TTL \"\(text)\": give it in seconds")
        }
        let lease: LeaseGrantResponse
        do {
            lease = try await context.cluster().write("lease/grant", LeaseGrantRequest(ttl: ttl))
        } catch V3ClientError.refused(let status) where status != .authenticationFailed {
            throw Etcdctl3Error("failed to grant lease (\(status.message))")
        }
        let json = json(lease.header, #""ID":\#(lease.id),"TTL":\#(lease.ttl),"Error":"""#)
        try context.output.show(lease, json: json) {
            $0.add("lease \(ID(rawValue: lease.id)) granted with TTL(\(lease.ttl)s)")
        } fields: {
            $0.add(lease.header, id: lease.id, ttl: lease.ttl)
        }
    }

    private static func revoke(_ context: Etcdctl3Context) async throws {
        let id = try id(context)
        do {
            let request = LeaseRevokeRequest(id: id.rawValue)
            try context.output.show(
                try await context.cluster().write("lease/revoke", request), "lease \(id) revoked")
        } catch V3ClientError.refused(let status) where status != .authenticationFailed {
            throw Etcdctl3Error("failed to revoke lease (\(status.message))")
        }
    }

    private static func timeToLive(_ context: Etcdctl3Context) async throws {
        let (id, withKeys) = (try id(context), context.flags.bool("keys"))
        let lease: LeaseTimeToLiveResponse = try await connecting {
            try await context.cluster().read(
                "lease/timetolive", LeaseTimeToLiveRequest(id: id.rawValue, keys: withKeys))
        }
        let encoded = lease.keys.map { key in
            var text: [UInt8] = []
            key.withUnsafeBytes { Base64.encode($0, to: &text) }
            return "\"\(String(decoding: text, as: UTF8.self))\""
        }
        let keys = encoded.isEmpty ? "null" : "[\(encoded.joined(separator: ","))]"
        let rest =
            #""id":\#(lease.id),"ttl":\#(lease.ttl),"#
            + #""granted-ttl":\#(lease.grantedTTL),"keys":\#(keys)"#
        try context.output.show(lease, json: json(lease.header, rest)) { lines in
            guard lease.grantedTTL != 0 || lease.ttl != -1 else {
                return lines.add("lease \(id) already expired")
            }
            var line = Array(
                "lease \(id) granted with TTL(\(lease.grantedTTL)s), remaining(\(lease.ttl)s)".utf8)
            if withKeys {
                line += ", attached keys([".utf8
                line += lease.keys.joined(separator: " ".utf8)
                line += "])".utf8
            }
            lines.add(bytes: line)
        } fields: { lines in
            lines.add(lease.header, id: lease.id, ttl: lease.ttl)
            lines.add("GrantedTTL", lease.grantedTTL)
            for key in lease.keys { lines.add("Key", quoting: key) }
        }
    }

    private static func list(_ context: Etcdctl3Context) async throws {
        let list: LeaseLeasesResponse = try await connecting {
            try await context.cluster().read("lease/leases", EmptyMessage())
        }
        let objects = list.leases.map { #"{"id":\#($0.id)}"# }.joined(separator: ",")
        try context.output.show(list, json: json(list.header, #""leases":[\#(objects)]"#)) {
            lines in
            lines.add("found \(list.leases.count) leases")
            for lease in list.leases { lines.add("\(ID(rawValue: lease.id))") }
        } fields: { lines in
            lines.add(list.header)
            for lease in list.leases { lines.add("ID", lease.id) }
        }
    }

    private static func keepAlive(_ context: Etcdctl3Context) async throws {
        let (id, cluster) = (try id(context), try context.cluster())
        func show(_ lease: LeaseKeepAliveResponse) throws {
            try context.output.show(
                lease, json: json(lease.header, #""ID":\#(lease.id),"TTL":\#(lease.ttl)"#)
            ) {
                $0.add("lease \(id) keepalived with TTL(\(lease.ttl))")
            } fields: {
                $0.add(lease.header, id: lease.id, ttl: lease.ttl)
            }
        }
        guard !context.flags.bool("once") else {
            return try show(
                try await connecting {
                    try await cluster.patiently { try await cluster.client.renew(id) }
                })
        }
        do {
            try await cluster.patiently { try await cluster.client.keepAlive(id) { try? show($0) } }
        } catch V3ClientError.refused(.leaseNotFound) {
            if context.output.format == .simple { Console.print("lease \(id) expired or revoked.") }
        } catch {
            throw Etcdctl3Error(error, .badConnection)
        }
    }

    /// etcdctl ends these calls with the code of a bad connection, whatever has failed.
    private static func connecting<Value>(_ call: () async throws -> Value) async throws -> Value {
        do { return try await call() } catch { throw Etcdctl3Error(error, .badConnection) }
    }
}

extension FieldLines {
    fileprivate mutating func add(_ header: ResponseHeader, id: Int64, ttl: Int64) {
        add(header)
        add("ID", id)
        add("TTL", ttl)
    }
}

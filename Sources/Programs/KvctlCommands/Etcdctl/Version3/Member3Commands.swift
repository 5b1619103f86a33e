import TextFormats
import V3Model

/// The group `member`, and `move-leader`.
enum Member3Commands {
    private static let peerURLs = GoFlag(
        "peer-urls", kind: .text(""), usage: "the member's peer URLs, separated by commas")

    static let all = [
        Etcdctl3Command(
            "member list", "lists the members", flags: [Key3Commands.consistency], list),
        Etcdctl3Command(
            "member add NAME", "adds a member, and prints the variables to start it with",
            flags: [peerURLs, GoFlag("learner", usage: "it gets no vote until it is promoted")], add
        ),
        Etcdctl3Command("member remove ID", "removes a member") { context in
            try await change(context, "remove", "removed from") { MemberRemoveRequest(id: $0) }
        },
        Etcdctl3Command("member update ID", "changes a member's peer URLs", flags: [peerURLs]) {
            context in
            let urls = try urls(context)
            try await change(context, "update", "updated in") {
                MemberUpdateRequest(id: $0, peerURLs: urls)
            }
        },
        Etcdctl3Command("member promote ID", "promotes a learner to a voter") { context in
            try await change(context, "promote", "promoted in") { MemberPromoteRequest(id: $0) }
        },
        Etcdctl3Command("move-leader ID", "makes a member the leader", moveLeader),
    ]

    private static func urls(_ context: Etcdctl3Context) throws -> [String] {
        let urls = context.flags.list("peer-urls")
        guard !urls.isEmpty else { throw Etcdctl3Error.usage("member peer urls not provided") }
        return urls
    }

    private static func hex(_ id: UInt64) -> String { String(id, radix: 16) }

    private static func line(_ id: UInt64, _ verb: String, _ header: ResponseHeader) -> String {
        func padded(_ id: UInt64) -> String {
            String(repeating: " ", count: 16 - hex(id).count) + hex(id)
        }
        return "Member \(padded(id)) \(verb) cluster \(padded(header.clusterID))"
    }

    private static func list(_ context: Etcdctl3Context) async throws {
        let request = MemberListRequest(
            linearizable: try !Key3Commands.isSerializable(context.flags))
        let list: MemberListResponse = try await context.cluster().read(
            "cluster/member/list", request)
        guard context.output.format != .protobuf else { return Console.write(list.encoded()) }
        let rows = list.members.map { member in
            [
                hex(member.id), member.name.isEmpty ? "unstarted" : "started", member.name,
                member.peerURLs.joined(separator: ","), member.clientURLs.joined(separator: ","),
                "\(member.isLearner)",
            ]
        }
        let table = TextTable("ID, status, name, peer addrs, client addrs, is learner", rows)
        try context.output.show(table, json: context.output.isHex ? hexJSON(list) : list.goJSON) {
            lines in
            lines.add(list.header)
            for member in list.members {
                lines.add("ID", member.id)
                lines.add("Name", quoting: member.name.utf8)
                for url in member.peerURLs { lines.add("PeerURL", quoting: url.utf8) }
                for url in member.clientURLs { lines.add("ClientURL", quoting: url.utf8) }
                lines.add("IsLearner", member.isLearner)
                lines.endGroup()
            }
        }
    }

    /// `clientURLS` is etcdctl's spelling.
    private static func hexJSON(_ list: MemberListResponse) -> String {
        func array(_ urls: [String]) -> String {
            urls.isEmpty ? "null" : "[\(urls.map(\.asJSON).joined(separator: ","))]"
        }
        let members = list.members.map { member in
            #"{"ID":"\#(hex(member.id))","name":\#(member.name.asJSON),"#
                + #""peerURLs":\#(array(member.peerURLs)),"#
                + #""clientURLS":\#(array(member.clientURLs))}"#
        }
        let ids =
            #""cluster_id":"\#(hex(list.header.clusterID))","#
            + #""member_id":"\#(hex(list.header.memberID))""#
        return
            #"{"header":{\#(ids),"raft_term":\#(list.header.raftTerm)},"#
            + #""members":[\#(members.joined(separator: ","))]}"#
    }

    private static func add(_ context: Etcdctl3Context) async throws {
        let name = context.arguments[0].text
        let request = MemberAddRequest(
            peerURLs: try urls(context), isLearner: context.flags.bool("learner"))
        let added: MemberAddResponse = try await context.cluster().write(
            "cluster/member/add", request)
        let cluster = added.members.flatMap { member in
            member.peerURLs.map { "\(member.id == added.member.id ? name : member.name)=\($0)" }
        }
        try context.output.show(added) { lines in
            lines.add(line(added.member.id, "added to", added.header))
            lines.add("")
            lines.add("ETCD_NAME=\(GoText.quoted(name))")
            lines.add("ETCD_INITIAL_CLUSTER=\(GoText.quoted(cluster.joined(separator: ",")))")
            lines.add(
                "ETCD_INITIAL_ADVERTISE_PEER_URLS=\(GoText.quoted(context.flags.text("peer-urls")))"
            )
            lines.add("ETCD_INITIAL_CLUSTER_STATE=\"existing\"")
        } fields: {
            $0.add(added.header)
        }
    }

    private static func change(
        _ context: Etcdctl3Context, _ path: String, _ verb: String,
        _ request: (UInt64) -> some WireMessage
    ) async throws {
        let id: UInt64 = try Etcdctl3Context.id(context.arguments[0].text, of: "member")
        let list: MemberListResponse = try await context.cluster().write(
            "cluster/member/" + path, request(id))
        try context.output.show(list) {
            $0.add(line(id, verb, list.header))
        } fields: {
            $0.add(list.header)
        }
    }

    private static func moveLeader(_ context: Etcdctl3Context) async throws {
        let target: UInt64 = try Etcdctl3Context.id(context.arguments[0].text, of: "member")
        let cluster = try context.cluster()
        for member in try await cluster.each() {
            let status: StatusResponse = try await member.read("maintenance/status", EmptyMessage())
            guard status.leader == status.header.memberID else { continue }
            let request = MoveLeaderRequest(targetID: target)
            return try context.output.show(
                try await member.write("maintenance/transfer-leadership", request),
                "Leadership transferred from \(hex(status.leader)) to \(hex(target))")
        }
        throw Etcdctl3Error.usage(
            "no leader endpoint given at [\(cluster.endpoints.joined(separator: " "))]")
    }
}

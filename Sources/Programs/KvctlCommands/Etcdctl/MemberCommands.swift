import KVClient
import TextFormats

/// `member list`, `add`, `remove` and `update`. Scripts evaluate what `add` prints.
enum MemberCommands {
    static func list(_ context: EtcdctlContext) async throws {
        try context.expectNoArguments()
        let client = try await context.client()
        let deadline = context.deadline
        let members = try await client.listMembers(until: deadline)
        let leader: Member
        do throws(ClusterError) { leader = try await client.leader(until: deadline) } catch {
            throw context.fail("Failed to get leader:  \(error)")
        }
        for member in members {
            let peers = member.peerURLs.joined(separator: ",")
            guard !member.name.isEmpty else {
                Console.print("\(member.id)[unstarted]: peerURLs=\(peers)")
                continue
            }
            Console.print(
                "\(member.id): name=\(member.name) peerURLs=\(peers) "
                    + "clientURLs=\(member.clientURLs.joined(separator: ",")) "
                    + "isLeader=\(member.id == leader.id)")
        }
    }

    static func add(_ context: EtcdctlContext) async throws {
        let words = context.arguments.map(\.text)
        guard words.count == 2 else {
            throw context.fail("Provide a name and a single member peerURL")
        }
        let (name, url) = (words[0], words[1])
        let client = try await context.client()
        let deadline = context.deadline
        let added = try await client.addMember(peerURL: url, until: deadline)
        Console.print("Added member named \(name) with ID \(added.id) to cluster")
        let members = try await client.listMembers(until: deadline)
        let cluster = members.flatMap { member in
            member.peerURLs.map { "\(member.id == added.id ? name : member.name)=\($0)" }
        }
        Console.print(
            """

            ETCD_NAME=\(GoText.quoted(name))
            ETCD_INITIAL_CLUSTER=\(GoText.quoted(cluster.joined(separator: ",")))
            ETCD_INITIAL_CLUSTER_STATE="existing"
            """)
    }

    static func remove(_ context: EtcdctlContext) async throws {
        guard context.arguments.count == 1, let id = context.arguments.first?.text else {
            throw context.fail("Provide a single member ID")
        }
        let client = try await context.client()
        let deadline = context.deadline
        let members: [Member]
        do throws(ClusterError) { members = try await client.listMembers(until: deadline) } catch {
            throw context.fail("Error while verifying ID against known members: \(error)")
        }
        for member in members where member.name == id {
            Console.error(
                """
                Found a member named \(id); if this is correct, please use its ID, eg:
                \tetcdctl member remove \(member.id)
                For more details, read the documentation at \
                https://github.com/coreos/etcd/blob/master/Documentation/\
                runtime-configuration.md#remove-a-member

                """)
        }
        guard members.contains(where: { $0.id == id }) else {
            throw context.fail("Couldn't find a member in the cluster with an ID of \(id).")
        }
        do throws(ClusterError) { try await client.removeMember(id, until: deadline) } catch {
            Console.error(
                "Received an error trying to remove member \(id): \(error)", terminator: "")
            throw Exit(1)
        }
        Console.print("Removed member \(id) from cluster")
    }

    static func update(_ context: EtcdctlContext) async throws {
        let words = context.arguments.map(\.text)
        guard words.count == 2 else {
            throw context.fail(
                "Provide an ID and a list of comma separated peerURL "
                    + "(0xabcd http://example.com,http://example1.com)")
        }
        let client = try await context.client()
        let urls = words[1].split(separator: ",", omittingEmptySubsequences: false)
            .map(String.init)
        try await client.updateMember(words[0], peerURLs: urls, until: context.deadline)
        Console.print("Updated member with ID \(words[0]) in cluster")
    }
}

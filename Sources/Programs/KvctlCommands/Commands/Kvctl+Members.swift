internal import ArgumentParser
internal import CommandSupport
internal import KVClient

extension Kvctl {
    struct MemberGroup: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "member", abstract: "List, add, remove and change members.",
            subcommands: [
                MemberList.self, MemberAdd.self, MemberRemove.self, MemberUpdate.self,
            ], defaultSubcommand: MemberList.self)
    }

    struct MemberList: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the members.")
        @OptionGroup var connection: ConnectionOptions

        func run() async throws {
            let client = try connection.client()
            let members = try await client.listMembers()
            if connection.output == .json {
                for member in members { try JSONOutput.show(member) }
                return
            }
            let leader = try? await client.leader()
            var table = Table("NAME", "ID", "LEADER", "PEER URLS", "CLIENT URLS")
            for member in members {
                table.add(
                    member.name.isEmpty ? "(not started)" : member.name, member.id,
                    member.id == leader?.id ? "yes" : "",
                    member.peerURLs.joined(separator: ","),
                    member.clientURLs.joined(separator: ","))
            }
            table.show()
        }
    }

    struct MemberAdd: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Add a member, and say how to start it.")
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The name that it will have.")
        var name: String
        @Argument(help: "Its peer URLs.")
        var peerURLs: [String]

        func run() async throws {
            let client = try connection.client()
            let added = try await client.addMember(peerURLs: peerURLs)
            if connection.output == .json { return try JSONOutput.show(added) }
            let members = try await client.listMembers()
            let cluster = members.flatMap { member in
                member.peerURLs.map { "\(member.id == added.id ? name : member.name)=\($0)" }
            }
            Console.print(
                """
                \(name) has the ID \(added.id). Start it with its usual flags and these:

                kvd --name \(name) --initial-cluster-state existing \\
                    --initial-advertise-peer-urls \(added.peerURLs.joined(separator: ",")) \\
                    --initial-cluster \(cluster.joined(separator: ","))
                """)
        }
    }

    struct MemberRemove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a member, which then stops.",
            discussion: "kvd refuses if the members that remain and answer would be no quorum.")
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "Its name or ID.")
        var member: String
        @Flag(help: "Remove it without that check.")
        var force = false

        func run() async throws {
            let client = try connection.client()
            let found = try await client.findMember(member)
            do throws(KVClientError) {
                try await client.removeMember(id: found.id, force: force)
            } catch {
                guard case .refused(409, let message) = error else { throw error }
                throw CommandError(message.replacing(#"a body of {"force":true}"#, with: "--force"))
            }
        }
    }

    struct MemberUpdate: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "update", abstract: "Change the peer URLs of a member.")
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "Its name or ID.")
        var member: String
        @Argument(help: "Its new peer URLs.")
        var peerURLs: [String]

        func run() async throws {
            let client = try connection.client()
            let found = try await client.findMember(member)
            try await client.updateMember(id: found.id, peerURLs: peerURLs)
        }
    }
}

extension KVClient {
    fileprivate func findMember(_ text: String) async throws -> Member {
        let members = try await listMembers()
        let found = members.filter { $0.id == text || $0.name == text && !text.isEmpty }
        guard let member = found.first, found.count == 1 else {
            let names = members.map { "\($0.name.isEmpty ? "not started" : $0.name) (\($0.id))" }
                .joined(separator: ", ")
            throw CommandError(
                found.isEmpty
                    ? "\(text) is no member. These are: \(names)"
                    : "\(text) is the name of \(found.count) members. Give the ID: \(names)")
        }
        return member
    }
}

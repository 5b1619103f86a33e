import ArgumentParser
import KVClient

extension Kvctl {
    struct MemberGroup: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "member", abstract: "List, add, remove and change members.",
            subcommands: [
                MemberList.self, MemberAdd.self, MemberRemove.self, MemberUpdate.self,
            ], defaultSubcommand: MemberList.self)
    }

    struct MemberList: ClusterCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the members.")
        @OptionGroup var connection: ConnectionOptions

        func run() async throws {
            let access = try await connection.memberAccess()
            let members = access.members
            if connection.output == .json {
                for member in members { try JSONOutput.show(member) }
                return
            }
            let leader = await access.leaderID()
            var table = Table("NAME", "ID", "LEADER", "PEER URLS", "CLIENT URLS")
            for member in members {
                table.add(
                    member.name.isEmpty ? "(not started)" : member.name, member.id,
                    member.id == leader ? "yes" : "",
                    member.peerURLs.joined(separator: ","),
                    member.clientURLs.joined(separator: ","))
            }
            table.show()
        }
    }

    struct MemberAdd: ClusterCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Add a member, and print how to start it.")
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The new member's name.")
        var name: String
        @Argument(help: "Its peer URLs.")
        var peerURLs: [String]

        func run() async throws {
            let client = try connection.forAdministration.client()
            let added = try await MemberAccess(client, isV3: connection.isV3).add(
                peerURLs: peerURLs)
            if connection.output == .json { return try JSONOutput.show(added) }
            let members = try await MemberAccess(client, isV3: connection.isV3).members
            let cluster = members.flatMap { member in
                // The new member finds the others by their URLs, and needs distinct names.
                let other = ["", name].contains(member.name) ? member.id : member.name
                return member.peerURLs.map { "\(member.id == added.id ? name : other)=\($0)" }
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

    struct MemberRemove: ClusterCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a member, which then stops.",
            discussion: "kvd refuses if the remaining reachable members would not form a quorum.")
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "Its name or ID.")
        var member: String
        @Flag(help: "Skip the quorum check.")
        var force = false

        func run() async throws {
            let access = try await connection.memberAccess()
            try await access.remove(access.find(member), force: force)
        }
    }

    struct MemberUpdate: ClusterCommand {
        static let configuration = CommandConfiguration(
            commandName: "update", abstract: "Change the peer URLs of a member.")
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "Its name or ID.")
        var member: String
        @Argument(help: "Its new peer URLs.")
        var peerURLs: [String]

        func run() async throws {
            let access = try await connection.memberAccess()
            try await access.update(access.find(member), peerURLs: peerURLs)
        }
    }
}

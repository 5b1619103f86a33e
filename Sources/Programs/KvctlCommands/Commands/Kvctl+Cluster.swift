import ArgumentParser
import KVClient

extension Kvctl {
    struct ClusterGroup: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "cluster", abstract: "Complete a migration from etcd 3.",
            subcommands: [Adopt.self])
    }

    struct Adopt: ClusterCommand {
        static let configuration = CommandConfiguration(
            abstract: "Permanently stop sharing the log with etcd 3.",
            discussion: """
                A cluster that kvd has joined keeps etcd's rules, so that an etcd can rejoin. This \
                command switches it to kvd's rules. All members must be kvd. With auth, it needs \
                root.
                """)
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        private static let plan = """
            The cluster shares its log by etcd's rules. When kvd adopts it, it gains:
            - kvd's own rules and faster paths
            - v2 writes
            - hash checks that are ordered by the log
            - a NOSPACE alarm that clears automatically
            No etcd can join afterwards. The only way back is then a snapshot.
            """

        func run() async throws {
            let client = try connection.forAdministration.client()
            guard let endpoint = try await sharingEndpoint(client) else {
                Console.print(
                    "There is nothing to adopt: the cluster does not share its log with etcd.")
                return
            }
            Console.print(Self.plan)
            guard try confirmation.ask("Adopt the cluster?") else { return }
            try await client.v3.adopt(at: endpoint)
            Console.print("kvd has adopted the cluster.")
        }

        /// Returns the URL of a kvd that shares its log, if possible the leader's; nil if no kvd
        /// shares it. Throws if a member is an etcd.
        private func sharingEndpoint(_ client: KVClient) async throws -> String? {
            var statuses: [(url: String, status: KVClient.Status)] = []
            // Behind a proxy or a tunnel, only the given endpoints answer.
            for url in client.endpoints {
                if let status = try? await client.status(of: url) { statuses.append((url, status)) }
            }
            var etcds: [String] = []
            for member in try await MemberAccess(client, isV3: connection.isV3).members {
                let isKnown = statuses.contains { $0.status.member == member.id }
                guard !isKnown, let url = member.clientURLs.first else { continue }
                do throws(KVClientError) {
                    let status = try await client.status(of: url)
                    statuses.append((url, status))
                } catch {
                    if case .notEtcd = error { etcds.append(member.name) }
                }
            }
            guard etcds.isEmpty else {
                let names = etcds.sorted().joined(separator: ", ")
                throw CommandError("replace these members with kvd first: \(names)")
            }
            guard !statuses.isEmpty else {
                throw CommandError("no kvd reports its status. See kvctl status")
            }
            let sharing = statuses.filter { $0.status.sharedLog != nil }
            for (_, status) in sharing
            where status.sharedLog?.etcd != nil && status.sharedLog?.hasAgreed != true {
                Console.error(
                    "warning: \(status.name) is not confirmed consistent. See kvctl status"
                )
            }
            let leader = sharing.first { $0.status.leader == $0.status.member }
            return (leader ?? sharing.first)?.url
        }
    }
}

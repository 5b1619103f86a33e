internal import KVClient

/// The members of a cluster, by the v2 API, or by v3 if that is asked for or v2 is switched off.
struct MemberAccess {
    let members: [Member]
    let isV3: Bool
    private let client: KVClient

    init(_ client: KVClient, isV3: Bool = false) async throws {
        self.client = client
        var refusal: KVClientError?
        if !isV3 {
            do throws(KVClientError) {
                let listed = try await client.listMembers()
                (members, self.isV3) = (listed, false)
                return
            } catch {
                switch error {
                case .notEtcd: refusal = error
                case .unreachable(let failures)
                where failures.map(\.reason).contains(where: TransportError.suggestsGRPC):
                    refusal = error
                default: throw error
                }
            }
        }
        let listed: [KVClient.V3.Member]
        do { listed = try await client.v3.listMembers() } catch {
            // If the v3 API refuses the user, its reason is the one that helps.
            if let refusal, error.status == nil { throw refusal }
            throw error
        }
        (members, self.isV3) = (listed.map(Self.member), true)
    }

    /// Returns the member with this name or ID.
    func find(_ text: String) throws -> Member {
        let found = members.filter { $0.id == text || $0.name == text && !text.isEmpty }
        guard let member = found.first, found.count == 1 else {
            let names = members.map { "\($0.name.isEmpty ? "not started" : $0.name) (\($0.id))" }
                .joined(separator: ", ")
            throw CommandError(
                found.isEmpty
                    ? "\(text) is not a member. The members are: \(names)"
                    : "\(text) is the name of \(found.count) members. Give the ID: \(names)")
        }
        return member
    }

    /// nil if there is none, or if no member answers.
    func leaderID() async -> String? {
        guard isV3 else { return try? await client.leader()?.id }
        return (try? await client.v3.status().leader).map { String($0, radix: 16) }
    }

    func add(peerURLs: [String]) async throws -> Member {
        isV3
            ? Self.member(try await client.v3.addMember(peerURLs: peerURLs))
            : try await client.addMember(peerURLs: peerURLs)
    }

    func update(_ member: Member, peerURLs: [String]) async throws {
        guard isV3 else { return try await client.updateMember(id: member.id, peerURLs: peerURLs) }
        try await client.v3.updateMember(id: UInt64(member.id, radix: 16) ?? 0, peerURLs: peerURLs)
    }

    func remove(_ member: Member, force: Bool) async throws {
        guard !isV3 else {
            guard !force else { throw CommandError.usage("only the v2 API has --force") }
            return try await client.v3.removeMember(id: UInt64(member.id, radix: 16) ?? 0)
        }
        do throws(KVClientError) {
            try await client.removeMember(id: member.id, force: force)
        } catch {
            guard case .refused(409, let message) = error else { throw error }
            throw CommandError(message.replacing(#"a body of {"force":true}"#, with: "--force"))
        }
    }

    private static func member(_ member: KVClient.V3.Member) -> Member {
        Member(
            id: String(member.id, radix: 16), name: member.name, peerURLs: member.peerURLs,
            clientURLs: member.clientURLs)
    }
}

extension ConnectionOptions {
    func memberAccess() async throws -> MemberAccess {
        try await MemberAccess(forAdministration.client(), isV3: isV3)
    }
}

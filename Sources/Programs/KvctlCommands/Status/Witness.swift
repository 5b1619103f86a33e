import KVClient
import V3Model

/// What the kvd or etcd at one client URL says of itself, whichever member was expected there.
struct Witness: Sendable {
    let url: String
    /// Ids in hex; nil if it does not tell them.
    var cluster, member, leader: String?
    var term: UInt64 = 0
    var appliedIndex: UInt64 = 0
    var revision: Int64?
    /// nil for an etcd.
    var status: KVClient.Status?
    /// The reason why `member` is nil.
    var failure = "its response is not a kvd or etcd 3 status"

    /// Asks all URLs at once, and returns the results in their alphabetical order.
    static func ask(_ urls: [String], _ client: KVClient) async -> [Witness] {
        await withTaskGroup(of: Witness.self) { group in
            for url in Set(urls) { group.addTask { await Witness(url, client) } }
            return await group.reduce(into: [Witness]()) { $0.append($1) }
        }.sorted { $0.url < $1.url }
    }

    init(_ url: String, _ status: KVClient.Status?) {
        (self.url, self.status) = (url, status)
        guard let status else { return }
        (cluster, member) = (status.cluster, status.member)
        leader = status.knowsLeader ? status.leader : nil
        (term, appliedIndex, revision) = (status.term, status.raftIndex, status.v3?.revision)
    }

    private init(_ url: String, _ client: KVClient) async {
        self.init(url, nil)
        do throws(KVClientError) {
            self = Witness(url, try await client.status(of: url))
        } catch {
            if case .unreachable(let failures) = error {
                failure = failures.map(\.reason).joined()
                return
            }
        }
        if cluster == nil {
            cluster = try? await client.ask(url, "/v2/members").headers["X-Etcd-Cluster-Id"]
        }
        if cluster == nil || member == nil { await askByV3(client) }
    }

    private mutating func askByV3(_ client: KVClient) async {
        let own: StatusResponse
        do { own = try await client.v3.read("maintenance/status", EmptyMessage(), at: url) } catch {
            if let refusal = error.status { failure = refusal.message }
            return
        }
        // Any object of JSON decodes as a status of zeros.
        guard own.header.memberID != 0 else { return }
        cluster = String(own.header.clusterID, radix: 16)
        guard member == nil else { return }
        member = String(own.header.memberID, radix: 16)
        leader = own.leader == 0 ? nil : String(own.leader, radix: 16)
        (term, revision) = (own.raftTerm, own.header.revision)
        appliedIndex = own.raftAppliedIndex == 0 ? own.raftIndex : own.raftAppliedIndex
    }

    var name: String { status.map { "\($0.name) (\(url))" } ?? url }

    /// A member that refuses the read counts as having a quorum if it knows a leader.
    func hasQuorum(_ client: KVClient) async -> Bool {
        guard leader != nil else { return false }
        return await MemberReport.hasQuorum(url, client) ?? true
    }
}

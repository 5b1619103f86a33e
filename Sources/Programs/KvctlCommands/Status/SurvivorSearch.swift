import Addresses
import Cluster
import DataDirTools
import KVClient
import NIOCore
import RaftModel
import Sockets

/// Looks for the other members of a cluster, for `kvctl recover`. A member counts as lost only if
/// none of its client and peer URLs accepts a connection.
struct SurvivorSearch {
    private(set) var running: [SurvivorRow] = []
    /// All others.
    private(set) var absent: [MemberID] = []
    /// The members that may run although they give no status, each with the evidence.
    private(set) var doubts: [MemberID: String] = [:]
    /// The members whose hosts do not respond at all.
    private(set) var silent: Set<MemberID> = []

    init(_ files: Survivor, but own: MemberID, _ connection: ConnectionOptions) async throws {
        let members = files.membership.listed.filter { $0.id != own }
        let given = connection.givenEndpoints == nil ? [] : connection.anonymous.endpoints
        let urls = members.flatMap(\.clientURLs).filter { (try? KVClient(endpoints: [$0])) != nil }
        var options = connection.forAdministration
        if !urls.isEmpty { options.endpoints = (urls + given).joined(separator: ",") }
        let client = try options.client(answerTimeout: .seconds(3))
        async let probes = Self.probe(members, timeout: client.configuration.answerTimeout)
        let witnesses = await Witness.ask(urls + given, client)
        for witness in witnesses where Self.otherOrigin(of: witness, than: files) == nil {
            guard let id = witness.member.flatMap({ MemberID(hex: $0) }), !isRunning(id) else {
                continue
            }
            running.append(SurvivorRow(id, witness, hasQuorum: await witness.hasQuorum(client)))
        }
        let findings = await probes
        for member in members where !isRunning(member.id) {
            absent.append(member.id)
            for url in member.clientURLs + member.peerURLs where doubts[member.id] == nil {
                switch findings[url] ?? .untried("it is not a URL") {
                case .closed: break
                case .silent: silent.insert(member.id)
                case .untried(let reason): doubts[member.id] = "\(url) cannot be checked: \(reason)"
                case .listening:
                    let reason = Self.reason(witnesses.first { $0.url == url }, files)
                    doubts[member.id] = "\(url) accepts connections: \(reason)"
                }
            }
        }
    }

    private func isRunning(_ id: MemberID) -> Bool { running.contains { $0.member == id } }

    private static func reason(_ witness: Witness?, _ files: Survivor) -> String {
        guard let witness else { return "it is a peer URL, and no client URL answers" }
        return otherOrigin(of: witness, than: files)
            ?? witness.member.map { "it is member \($0)" } ?? witness.failure
    }

    /// Returns nil unless the witness is known to be of another cluster or history.
    private static func otherOrigin(of witness: Witness, than files: Survivor) -> String? {
        if let cluster = witness.cluster, cluster != "\(files.cluster)" {
            return "it belongs to cluster \(cluster)"
        }
        guard let history = witness.status?.history, history.differs(from: .init(files.history))
        else { return nil }
        return "it belongs to \(history)"
    }

    private static func probe(_ members: [Survivor.Peer], timeout: Duration) async
        -> [String: PortProbe.Finding]
    {
        let probes = members.flatMap { $0.clientURLs + $0.peerURLs }.compactMap { text in
            (try? EndpointURL(text)).map { (text, PortProbe($0, timeout: timeout)) }
        }
        var findings: [String: PortProbe.Finding] = [:]
        for (text, probe) in probes { findings[text] = try? await probe.result.get() }
        return findings
    }
}

extension KVClient.Status.History {
    init(_ history: ClusterHistory) {
        self.init(
            name: history.name?.description, origin: "\(history.origin)",
            forkIndex: history.fork.index)
    }
}

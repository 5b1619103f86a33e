import Cluster
import DataDirTools
import KVClient
import RaftModel

/// The end of one survivor's log, from its files or from its running member.
struct SurvivorRow: Sendable {
    var member: MemberID
    /// A path or a client URL.
    var source: String
    var end: Survivor.LogEnd
    /// Whether it has all that its member has acknowledged.
    var isWhole: Bool
    var isRunning = false
    var hasQuorum = false
}

extension SurvivorRow {
    init(_ files: Survivor) {
        self.init(member: files.member, source: files.path, end: files.end, isWhole: files.isWhole)
    }

    /// Returns the rows of the members that answer at their advertised client URLs.
    static func ask(
        _ membership: Membership, but own: MemberID, _ connection: ConnectionOptions
    ) async throws -> [SurvivorRow] {
        let members = membership.listed.filter { $0.id != own && !$0.clientURLs.isEmpty }
        guard !members.isEmpty else { return [] }
        var options = connection
        options.endpoints = members.flatMap(\.clientURLs).joined(separator: ",")
        let client = try options.client(answerTimeout: .seconds(3))
        return await withTaskGroup(of: SurvivorRow?.self) { group in
            for member in members { group.addTask { await ask(member, client) } }
            return await group.reduce(into: [SurvivorRow]()) { rows, row in
                if let row { rows.append(row) }
            }
        }.sorted { $0.source < $1.source }
    }

    private static func ask(_ member: Survivor.Peer, _ client: KVClient) async -> SurvivorRow? {
        for url in member.clientURLs {
            guard let status = try? await client.status(of: url), status.member == "\(member.id)"
            else { continue }
            // A kvd before 0.4 tells only how far it has applied.
            let end = Survivor.LogEnd(
                term: status.logTerm ?? 0, index: status.logIndex ?? status.raftIndex)
            var row = SurvivorRow(
                member: member.id, source: url, end: end, isWhole: status.logIndex != nil,
                isRunning: true)
            if status.knowsLeader {
                row.hasQuorum = await MemberReport.hasQuorum(url, client) ?? true
            }
            return row
        }
        return nil
    }
}

/// Compares the survivors of a cluster for `kvctl recover`.
struct SurvivorReport {
    /// The files with the longest log.
    private let best: Survivor
    private let rows: [SurvivorRow]

    init(_ best: Survivor, _ rows: [SurvivorRow]) { (self.best, self.rows) = (best, rows) }

    private var voters: Set<MemberID> { Set(best.membership.ids) }
    private var quorum: Int { voters.count / 2 + 1 }

    private func name(_ id: MemberID) -> String {
        best.membership.enrolled(id).flatMap { $0.name.isEmpty ? nil : $0.name } ?? "\(id)"
    }

    var table: Table {
        var table = Table("MEMBER", "TERM", "LAST INDEX", "SOURCE")
        for row in rows {
            let term = row.end.term == 0 ? "-" : "\(row.end.term)"
            table.add(name(row.member), term, "\(row.end.index)", row.source)
        }
        for id in best.membership.ids where !rows.contains(where: { $0.member == id }) {
            table.add(name(id), "-", "-", "no answer", isAlarming: true)
        }
        return table
    }

    /// Throws if the cluster can go on by itself, or if a running survivor has more of its log.
    func checkQuorumIsLost(own: MemberID) throws {
        let running = rows.filter(\.isRunning)
        let alive = voters.intersection(running.map(\.member) + [own])
        guard alive.count < quorum, !running.contains(where: \.hasQuorum) else {
            throw CommandError(
                "the quorum is not lost: \(alive.count) of \(voters.count) members are there. "
                    + "Start this one, and replace the others by kvctl member remove and add.")
        }
        let longer = running.filter {
            $0.end.term == 0 ? $0.end.index > best.end.index : $0.end > best.end
        }
        guard let longest = longer.max(by: { $0.end < $1.end }) else { return }
        throw CommandError(
            "\(name(longest.member)) has writes that these files lack. Start this member again, "
                + "stop that one, and run kvctl recover there.")
    }

    /// A committed entry is in the logs of a majority. So none is missing if the members that were
    /// not compared are too few to be one.
    var loss: String {
        let unseen = voters.subtracting(rows.filter(\.isWhole).map(\.member)).sorted()
        let revision = best.revision.map { ", revision \($0)" } ?? ""
        let time = best.time.map { ", \(RestorePoint.seconds($0))" } ?? ""
        let start = "The longest log is in \(best.path): index \(best.end.index)\(revision)\(time)."
        guard unseen.count >= quorum else { return "\(start)\nNo acknowledged write is missing." }
        return "\(start)\nLater writes are missing if only these members had them: "
            + "\(unseen.map(name).sorted().joined(separator: ", "))."
    }

    func nextSteps(from own: Survivor.Peer) -> String {
        var lines = ["Start \(own.name) with its usual flags."]
        let others = best.membership.members.filter { $0.id != own.id }.sorted { $0.name < $1.name }
        guard !others.isEmpty else { return lines[0] }
        lines.append("Then add the others one by one, each stopped and with an empty data dir:")
        var cluster = own.peerURLs.map { "\(own.name)=\($0)" }
        for member in others {
            let (name, urls) = (name(member.id), member.peerURLs)
            cluster += urls.map { "\(name)=\($0)" }
            let endpoint = own.clientURLs.prefix(1).flatMap { ["-e", $0] }
            let commands = [
                ["kvctl"] + endpoint + ["member", "add", name] + urls,
                ["kvd", "--name", name, "--initial-cluster-state", "existing", "--initial-cluster"]
                    + [cluster.joined(separator: ",")],
            ].map { $0.map(CurlLine.quoted).joined(separator: " ") }
            lines += ["", "  \(commands[0])", "  \(commands[1])   # and its usual flags"]
        }
        return lines.joined(separator: "\n")
    }
}

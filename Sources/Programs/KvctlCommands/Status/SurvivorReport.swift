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
    var mayVote = true
    var hasQuorum = false
}

extension SurvivorRow {
    init(_ files: Survivor) {
        self.init(
            member: files.member, source: files.path, end: files.end, isWhole: files.isWhole,
            mayVote: !files.isRejoining)
    }

    /// An etcd and a kvd before 0.4 tell only how far they have applied.
    init(_ id: MemberID, _ witness: Witness, hasQuorum: Bool) {
        let index = witness.status?.logIndex
        let isRejoining = witness.status?.problems.contains { $0.name == "rejoining" } == true
        self.init(
            member: id, source: witness.url,
            end: .init(term: witness.status?.logTerm ?? 0, index: index ?? witness.appliedIndex),
            isWhole: index != nil && !isRejoining, isRunning: true, mayVote: !isRejoining,
            hasQuorum: hasQuorum)
    }
}

/// Compares the survivors of a cluster for `kvctl recover`.
struct SurvivorReport {
    /// The files with the longest log.
    private let best: Survivor
    private let rows: [SurvivorRow]
    private let search: SurvivorSearch

    init(_ best: Survivor, files: [SurvivorRow], _ search: SurvivorSearch) {
        (self.best, rows, self.search) = (best, files + search.running, search)
    }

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
            let source = search.doubts[id] == nil ? "no answer" : "may be running"
            table.add(name(id), "-", "-", source, isAlarming: true)
        }
        return table
    }

    /// Throws if the cluster can go on by itself, or if a running survivor has more of its log.
    func checkQuorumIsLost(own: MemberID) throws {
        let running = rows.filter(\.isRunning)
        let able = (running + rows.filter { $0.member == own }.prefix(1)).filter(\.mayVote)
        let alive = voters.intersection(able.map(\.member))
        let evidence =
            alive.count >= quorum
            ? "\(alive.count) of \(voters.count) members are available"
            : running.first(where: \.hasQuorum).map { "\($0.source) has one" }
        if let evidence {
            throw CommandError(
                "the quorum is not lost: \(evidence). Start this one, and replace the others with "
                    + "kvctl member remove and add.")
        }
        let longer = running.filter {
            $0.end.term == 0 ? $0.end.index > best.end.index : $0.end > best.end
        }
        guard let longest = longer.max(by: { $0.end < $1.end }) else { return }
        throw CommandError(
            "\(name(longest.member)) has writes that these files lack. Start this member again, "
                + "stop that one, and run kvctl recover there.")
    }

    /// Throws if a member may be running, unless the operator names it as lost.
    func checkDoubts(lost: [String]) throws {
        let known = best.membership.listed.flatMap { [name($0.id), "\($0.id)"] }
        if let stranger = lost.first(where: { !known.contains($0) }) {
            throw CommandError.usage("--lost \(stranger) is not a member. Specify a name or an ID.")
        }
        let open = search.doubts.filter {
            !lost.contains(name($0.key)) && !lost.contains("\($0.key)")
        }
        guard !open.isEmpty else { return }
        for line in open.map({ "\(name($0.key)): \($0.value)" }).sorted() {
            Console.note("kvctl: \(line)")
        }
        let names = search.doubts.keys.map(name).sorted().joined(separator: ",")
        throw CommandError(
            "members that may be running could have a quorum or later writes, so nothing is "
                + "changed. Specify the --cacert, --cert, --key, --user or --endpoints needed to "
                + "reach them, or stop them. If you are sure that they are stopped, add --lost "
                + ByteText.shellWord(names))
    }

    /// A warning if a network partition would look the same.
    var silence: String? {
        guard !search.silent.isEmpty else { return nil }
        return "Make sure that these members are down, and not just unreachable from this machine: "
            + "\(search.silent.map(name).sorted().joined(separator: ", ")). If a majority still "
            + "runs, two clusters will take writes until the network is back."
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

    /// - Parameter access: the options for certificates and user.
    func nextSteps(from own: Survivor.Peer, access: [String]) -> String {
        var lines = ["Start \(own.name) with its usual flags."]
        let others = best.membership.members.filter { $0.id != own.id }.sorted { $0.name < $1.name }
        guard !others.isEmpty else { return lines[0] }
        lines.append(
            "Then add the others one by one, each stopped, with its data dir and log moved aside:")
        var cluster = own.peerURLs.map { "\(own.name)=\($0)" }
        for member in others {
            let (name, urls) = (name(member.id), member.peerURLs)
            cluster += urls.map { "\(name)=\($0)" }
            let endpoint = own.clientURLs.prefix(1).flatMap { ["-e", $0] }
            let add: [String] = ["kvctl"] + endpoint + ["member", "add", name]
            let commands = [
                add + urls + access,
                ["kvd", "--name", name, "--initial-cluster-state", "existing", "--initial-cluster"]
                    + [cluster.joined(separator: ",")],
            ].map { $0.map(ByteText.shellWord).joined(separator: " ") }
            lines += ["", "  \(commands[0])", "  \(commands[1])   # and its usual flags"]
        }
        return lines.joined(separator: "\n")
    }
}

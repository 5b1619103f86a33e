import ArgumentParser
import Cluster
import DataDirTools
import KVClient
import RaftModel
import Storage
import StorageIO

extension Kvctl {
    struct Recover: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create a new cluster from a surviving member after quorum loss.",
            discussion: """
                Stop this machine's member, and leave the other survivors running: their logs are \
                compared with its own. The command reports which writes may be missing, asks for \
                confirmation, keeps the old files, and prints how to add the other members. It \
                refuses if a quorum remains, or if a member reports no status although one of its \
                URLs accepts connections.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The data dir of this machine's member.", completion: .directory)
        var dataDir: String
        @Argument(
            help: "Data dirs of other survivors, or the archive. The longest log is used.",
            completion: .directory)
        var others: [String] = []
        @Option(help: "Where this member's log is, if --wal-dir put it elsewhere.")
        var walDir: String?
        @Option(help: "Raise the v3 revision by this amount, so that watchers and caches reload.")
        var bumpRevision: Int64 = 1_000_000_000
        @Option(
            help: ArgumentHelp(
                "Members that you know are stopped, although their addresses accept connections or "
                    + "cannot be checked. Separated by commas.", valueName: "names"))
        var lost: [String] = []
        @OptionGroup var confirmation: Confirmation

        private static let shownWritesMax = 20

        func validate() throws {
            guard bumpRevision >= 0 else { throw ValidationError("--bump-revision is negative.") }
        }

        func run() async throws {
            do { try await recover() } catch let error as DumpError {
                throw CommandError(error, of: command)
            }
        }

        /// This command without a password, and without `--yes`.
        private var command: [String] {
            var words = ["kvctl", "recover", dataDir] + others
            if let walDir { words += ["--wal-dir", walDir] }
            if !lost.isEmpty { words += ["--lost", lost.joined(separator: ",")] }
            return words + ["--bump-revision", "\(bumpRevision)"] + connection.accessWords
        }

        private func recover() async throws {
            let locks = try lock()
            defer { withExtendedLifetime(locks) {} }
            let own = try Survivor(dataDir, wal: walDir)
            try Survivor.checkLogPlace(walDir, of: dataDir)
            var best = own
            var rows = [SurvivorRow(own)]
            var revisionSeen: Int64 = 0
            for path in others {
                let other = try Survivor(
                    path, of: Lineage(cluster: own.cluster, history: own.history))
                revisionSeen = max(revisionSeen, other.revisionSeen)
                try checkHistory(of: other, is: own)
                rows.append(SurvivorRow(other))
                if other.isBetter(than: best) { best = other }
            }
            guard let member = own.membership.enrolled(own.member), !member.name.isEmpty else {
                guard own.history.origin != .recovered || own.membership.ids != [own.member] else {
                    throw CommandError("\(dataDir) is recovered already. Start its member.")
                }
                throw CommandError(
                    "\(dataDir) does not belong to a started member. Specify another survivor's, "
                        + "or use kvd-dump restore.")
            }
            let search = try await SurvivorSearch(best, but: own.member, connection)
            let report = SurvivorReport(best, files: rows, search)
            report.table.show()
            try report.checkQuorumIsLost(own: own.member)
            try report.checkDoubts(lost: lost.flatMap { $0.split(separator: ",").map(String.init) })
            Console.print("\n\(report.loss)")
            if best.hasWrongKeys {
                Console.print("Compare it with a backup: \(MemberFlaw.hasWrongKeys.note).")
            }
            if let silence = report.silence { Console.print(silence) }
            let doubtful = best.doubtfulWrites
            if !doubtful.isEmpty {
                Console.print(
                    "These \(doubtful.count) writes are kept, though they may have failed:")
                Console.print(
                    lines: doubtful.prefix(Self.shownWritesMax).map { Array("  \($0)".utf8) })
            }
            let raise = RevisionRaise.amount(
                bumpRevision, from: best.revision ?? 0, above: revisionSeen)
            if let revision = best.revision, raise > 0 {
                Console.print("The revision increases from \(revision) by \(raise).")
            }
            let question = "Make \(member.name) the only member of a new cluster?"
            guard try confirmation.ask(question) else { return }
            let kept = try best.replace(
                dataDir, wal: walDir, as: member, lost: search.absent, revisionBump: raise,
                now: Console.unixNanoseconds)
            let steps = report.nextSteps(from: member, access: connection.accessWords)
            Console.print("The old files are in \(kept).\n\n\(steps)")
        }

        private func checkHistory(of other: Survivor, is own: Survivor) throws {
            let path = other.path
            guard other.cluster == own.cluster else {
                throw CommandError(
                    "\(path) belongs to cluster \(other.cluster), not \(own.cluster).")
            }
            if KVClient.Status.History(other.history).differs(from: .init(own.history)) {
                throw CommandError("\(path) belongs to \(other.history), not \(own.history).")
            }
            guard let later = other.successors.last else { return }
            throw CommandError(
                "the cluster of \(dataDir) was restored or recovered since, and \(path) has the "
                    + "later \(later). To keep its writes, use kvd-dump restore --archive. To "
                    + "drop them, specify a directory of \(own.history) instead of the archive.")
        }

        private func lock() throws -> DataDirectoryReservation<PosixStorage> {
            guard try PosixStorage().kind(of: "\(dataDir)/member") == .directory else {
                throw CommandError("\(dataDir) has no member. Specify kvd's --data-dir.")
            }
            do {
                return try DataDirectoryReservation(
                    dataDir, storage: PosixStorage(), walPath: walDir)
            } catch {
                throw CommandError("stop this member first. \(error)")
            }
        }
    }
}

import Cluster
import V2Store
import RaftModel
import StateMachine
import StateRecovery
import Storage
package import StorageIO
import TextFormats

/// `stat`: whose files these are, how far they go, and what a start would do with them.
package struct MemberReport {
    private let check: LogCheck
    /// The newest first, with the sizes of their files.
    private let snapshots: [(name: SnapshotName, bytes: Int)]
    private let otherSnapshotFiles: [String]
    private let vote: VoteRecordContents?
    private let mark: CommitMarkContents?
    private let kvds: KnownKvdPeersLookup
    private let notes: Set<DataDirectoryNote>
    private let isFenced: Bool
    /// See `MemberFlaw.needsMember`.
    private let needsMember: Bool
    /// The state at the end of the committed log.
    private let state: Result<MemberState, DumpError>

    /// Returns false if the log is damaged, or the member's files yield no state.
    package static func run(
        _ path: String, wal: String? = nil, isJSON: Bool, _ storage: some FileStorage,
        _ output: Output, _ progress: Progress
    ) throws(DumpError) -> Bool {
        let files = try MemberFiles.find(path, wal: wal, storage: storage)
        let report = try MemberReport(files, storage, progress)
        progress.end()
        if isJSON { output.line(report.json) } else { report.write(to: output) }
        if case .failure = report.state, files.memberPath != nil { return false }
        return report.check.isWhole
    }

    private init(
        _ files: MemberFiles, _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) {
        let (directory, names) = try files.snapshots(storage)
        var sized: [(name: SnapshotName, bytes: Int)] = []
        var others: [String] = []
        do throws(StorageError) {
            for name in names {
                let file = try storage.open(directory.path(of: name), for: .reading)
                sized.append((name, try file.sizeBytes()))
            }
            if let path = files.snapPath, try storage.kind(of: path) == .directory {
                others = try storage.list(path).filter { SnapshotName($0) == nil }
                    .filter { !DatabasePlaceholder.exists(at: "\(path)/\($0)", storage) }
            }
        } catch {
            throw DumpError("\(error)")
        }
        (snapshots, otherSnapshotFiles) = (sized, others)
        (vote, mark) = (try files.vote(storage), try files.mark(storage))
        (kvds, notes) = (try files.knownKvds(storage), try files.notes(storage))
        let fence = files.memberPath.map { FenceFile(in: $0, storage: storage) }
        isFenced = (try? fence?.exists()) == true
        needsMember = files.memberPath == nil && notes.contains(.rejoining)
        // The log comes last, so it contains what the other files refer to.
        check = try LogCheck.run(files, storage, progress)
        do throws(DumpError) {
            let options = StateSource.Options(importsEtcdData: files.memberPath != nil)
            state = .success(try StateSource.load(files, options, storage, progress).state)
        } catch {
            state = .failure(error)
        }
    }

    private var writer: RecoveryReport.Writer { check.scan.segments.last?.writer ?? .etcd2 }
    private var hardState: HardState { check.replay.hardState }

    // MARK: Text

    private func write(to output: Output) {
        let ids = check.replay.metadata
        output.line("kind:        \(writer.text)")
        output.line("member:      \(ids.map { "\($0.memberID)" } ?? "unknown")")
        output.line("cluster:     \(ids.map { "\($0.clusterID)" } ?? "unknown")")
        output.line("term:        \(hardState.term)")
        output.line("vote:        \(hardState.vote == .none ? "none" : "\(hardState.vote)")")
        output.line("commit:      \(hardState.commit)")
        output.line("last index:  \(check.lastIndex) (term \(check.replay.last?.term ?? 0))")
        if let mark, mark.member != nil {
            output.line("applied:     \(mark.values.commit)")
        }
        if let vote, vote.member != nil {
            output.line("vote record: term \(vote.term), vote \(vote.vote)")
        }
        if case .note(let note) = kvds {
            let ids = note.members.sorted().map { "\($0)" }.joined(separator: " ")
            output.line("known kvds:  \(ids.isEmpty ? "none" : ids)")
        }
        writeState(to: output)
        let segments = check.scan.segments
        output.line("log:         \(segments.count) segments, \(ByteText.size(check.logBytes))")
        for segment in segments {
            let entries =
                segment.indices.map { "entries \($0.lowerBound) to \($0.upperBound)" }
                ?? "no entries"
            output.line(
                "  \(segment.name) \(segment.endBytes) of \(segment.sizeBytes) bytes, \(entries)")
        }
        output.line("snapshots:   \(snapshots.count)")
        for (name, bytes) in snapshots { output.line("  \(name) \(bytes) bytes") }
        for name in otherSnapshotFiles { output.line("  \(name) (\(Self.use(ofFile: name)))") }
        for line in start { output.line("start:       \(line)") }
    }

    /// The access rules depend on some of these files, so they must not look disposable.
    private static func use(ofFile name: String) -> String {
        switch EtcdDatabaseName(rawValue: name) {
        case .current: "the database of an etcd 3"
        case .some: "shows a start that an etcd 3 has run here: keep it"
        case nil: name == "mode" ? "the access rules of a restore: keep it" : "not read at startup"
        }
    }

    private func writeState(to output: Output) {
        guard case .success(let state) = state else { return }
        output.line("history:     \(state.history.summary)")
        if let version = state.clusterVersion { output.line("version:     \(version)") }
        output.line(
            "store:       index \(state.v2Store.currentIndex), "
                + "\(state.image().nodeCount) nodes, hash "
                + ByteText.hex(state.contentHash, digits: 16))
        if state.v3.isOn {
            output.line("v3:          \(V3Summary(state.v3.view).text)")
            PrefixSizes(state.v3.view.keys).write(rowsMax: 10, indent: "  ", to: output)
        }
        output.line("members:     \(state.membership.members.count)")
        for member in state.membership.members {
            output.line(
                "  \(member.id) name=\(ByteText.quoted(Array(member.name.utf8))) "
                    + "peerURLs=\(member.peerURLs.joined(separator: ",")) "
                    + "clientURLs=\(member.clientURLs.joined(separator: ","))")
        }
    }

    // MARK: What a start would do

    private var start: [String] {
        if let damage = check.scan.damage.first ?? check.problem { return ["refused: \(damage)"] }
        if let mismatch = check.mismatch { return ["refused: \(mismatch)"] }
        if case .failure(let error) = state { return ["refused: \(error)"] }
        if needsMember {
            return ["refused without its data dir: the member was fenced, or had lost entries"]
        }
        var lines: [String] = []
        if isFenced { lines.append("as a fenced member: serves no keys, and does not vote") }
        if notes.contains(.rejoining) {
            lines.append("as a rejoining member: does not vote until it has recovered what it lost")
        }
        if notes.contains(.stateIsVoid) {
            lines.append("serves no reads until it has a leader's state")
        }
        if let cut = check.scan.cut {
            lines.append(
                "cuts \(cut.bytes) bytes of an unfinished write off \(cut.file) at byte "
                    + "\(cut.offsetBytes)")
        }
        if let applied = check.lostIndex {
            lines.append(
                "refused: the member had applied entries up to \(applied), the log ends "
                    + "at \(check.lastIndex). Start it with --rejoin, or restore a backup")
            return lines
        }
        let from = snapshots.first.map { "loads snapshot \($0.name)" } ?? "loads no snapshot"
        lines.append("\(from), then reads the log up to index \(check.lastIndex)")
        if case .success(let state) = state, state.logMode != .own {
            lines.append("continues the v3 data of etcd's database")
        }
        if writer != .kvd {
            lines.append(
                "takes the dir over from \(writer.text); its files stay until a snapshot is safe")
        }
        return lines
    }

    // MARK: JSON

    private var json: JSONObject {
        var line = JSONObject()
        line.string("kind", writer.text)
        if let ids = check.replay.metadata {
            line.string("member", "\(ids.memberID)")
            line.string("cluster", "\(ids.clusterID)")
        }
        line.number("term", hardState.term)
        line.string("vote", "\(hardState.vote)")
        line.number("commit", hardState.commit)
        line.number("lastIndex", check.lastIndex)
        line.number("lastTerm", check.replay.last?.term ?? 0)
        if let mark, mark.member != nil { line.number("applied", mark.values.commit) }
        if case .note(let note) = kvds {
            line.strings("knownKvds", note.members.sorted().map { "\($0)" })
        }
        line.number("logBytes", check.logBytes)
        line.strings("segments", check.scan.segments.map { "\($0.name)" })
        line.strings("snapshots", snapshots.map { "\($0.name)" })
        if case .success(let state) = state {
            line.number("storeIndex", state.v2Store.currentIndex)
            line.number("nodes", state.image().nodeCount)
            line.string("hash", ByteText.hex(state.contentHash, digits: 16))
            if let version = state.clusterVersion { line.string("version", "\(version)") }
            state.history.add(to: &line)
            V3Summary(state.v3.view).add(to: &line)
            line.objects("members", state.membership.members.map(Self.json))
        }
        line.strings("start", start)
        line.strings("damage", check.scan.damage.map { "\($0)" })
        return line
    }

    private static func json(_ member: Member) -> JSONObject {
        var line = JSONObject()
        line.string("id", "\(member.id)")
        line.string("name", member.name)
        line.strings("peerURLs", member.peerURLs)
        line.strings("clientURLs", member.clientURLs)
        return line
    }
}

import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// A snapshot of an archive's folder, and the files that continue it without a gap.
struct ArchiveStretch<IO: FileStorage> {
    let folder: ArchiveFolder<IO>
    /// There is at least one.
    private(set) var snapshots: [ArchiveFile]
    private(set) var logs: [ArchiveFile] = []

    var begin: ArchivePoint { snapshots[0].end }

    var end: ArchivePoint {
        var end = logs.last?.end ?? begin
        end.time = max(end.time, snapshots[snapshots.count - 1].end.time)
        return end
    }

    /// - Returns: `strays` are logs that continue nothing. Those before the first snapshot do not
    ///   count, because a retention leaves such files.
    static func all(
        of files: [ArchiveFile], in folder: ArchiveFolder<IO>
    ) -> (stretches: [Self], strays: [ArchiveFile]) {
        var (stretches, strays) = ([Self](), [ArchiveFile]())
        for file in files {
            let (newest, endIndex) = (stretches.count - 1, stretches.last?.end.index)
            if file.kind == .snapshot, file.end.index != endIndex {
                stretches.append(Self(folder: folder, snapshots: [file]))
            } else if file.kind == .snapshot {
                stretches[newest].snapshots.append(file)
            } else if let endIndex, file.firstIndex == endIndex + 1 {
                stretches[newest].logs.append(file)
            } else if endIndex != nil {
                strays.append(file)
            }
        }
        return (stretches, strays)
    }

    /// For an operator.
    var range: String {
        let v3 = end.revision > 1 ? ", revision \(begin.revision) to \(end.revision)" : ""
        return "\(RestorePoint.seconds(begin.time)) to \(RestorePoint.seconds(end.time)), "
            + "index \(begin.index) to \(end.index)\(v3)"
    }

    // MARK: Comparing

    /// Returns the log that reaches the target; nil if the target is not within the stretch.
    func log(reaching target: RestorePoint) -> ArchiveFile? {
        begin.precedes(target) ? logs.first { !$0.end.precedes(target) } : nil
    }

    /// Returns whether two logs have the same entries; nil if they have no index in common.
    func agrees(
        _ own: ArchiveFile, with file: ArchiveFile, of other: Self
    ) throws(DumpError) -> Bool? {
        let first = max(own.firstIndex ?? 0, file.firstIndex ?? 0)
        guard first <= min(own.end.index, file.end.index) else { return nil }
        var (ours, theirs) = (
            try EntryReader(own, in: folder), try EntryReader(file, in: other.folder)
        )
        for _ in (own.firstIndex ?? 0)..<first { _ = try ours.next() }
        for _ in (file.firstIndex ?? 0)..<first { _ = try theirs.next() }
        while let entry = try ours.next(), let counterpart = try theirs.next() {
            guard entry == counterpart else { return false }
        }
        return true
    }

    // MARK: Restoring

    /// Returns the state at the target, from the newest snapshot before it that can be read.
    func load(_ target: RestorePoint, _ progress: Progress) throws(DumpError) -> StateSource {
        var notes: [String] = []
        for snapshot in snapshots.dropFirst().reversed() where snapshot.end.precedes(target) {
            let loaded: LoadedSnapshot
            do throws(DumpError) { loaded = try read(snapshot, progress) } catch {
                notes.append("passed over: \(error)")
                continue
            }
            var source = try replay(from: loaded, until: target, progress)
            source.notes = notes
            return source
        }
        var source = try replay(from: try read(snapshots[0], progress), until: target, progress)
        source.notes = notes
        return source
    }

    func read(_ snapshot: ArchiveFile, _ progress: Progress) throws(DumpError) -> LoadedSnapshot {
        let loaded = try progress.readSnapshot(folder.path(of: snapshot), folder.storage)
        guard loaded.header?.index == snapshot.end.index else {
            throw DumpError("\(folder.path(of: snapshot)): it was renamed. Give it back its name.")
        }
        return loaded
    }

    /// Applies the entries after the snapshot. After each file it compares the state with the one
    /// that the member had.
    func replay(
        from loaded: LoadedSnapshot, until point: RestorePoint, _ progress: Progress
    ) throws(DumpError) -> StateSource {
        guard let header = loaded.header else { preconditionFailure("`read` has checked it") }
        let state = MemberState()
        state.acceptsAnyVersion = true
        state.restore(loaded.image, monotonic: 0)
        state.clock.snapshotWasWritten(atWall: header.createdAt)
        var target = point
        if case .time(let time) = point { target = .index(try lastIndex(at: time, after: header)) }
        var replayed = ReplayedLog(reading: state)
        progress.begin("reading \(folder.path)", totalBytes: 0)
        for file in logs where file.end.index > header.index && !target.isReached(by: state) {
            do throws(DumpError) {
                try apply(file, to: state, &replayed, until: target, progress)
            } catch {
                let index = (file.firstIndex ?? 1) - 1
                throw DumpError(
                    "\(error) What is in front of it can be had with --at-index \(index).")
            }
        }
        return StateSource(
            state: state, metadata: WALMetadata(memberID: header.member, clusterID: header.cluster),
            hardState: HardState(term: state.appliedTerm, vote: .none, commit: state.appliedIndex),
            tail: [])
    }

    private func apply(
        _ file: ArchiveFile, to state: MemberState, _ replayed: inout ReplayedLog,
        until target: RestorePoint, _ progress: Progress
    ) throws(DumpError) {
        var reader = try EntryReader(file, in: folder)
        while let entry = try reader.next() {
            progress.add(entry.data.count)
            // The rest of the file is read for its checksum.
            guard !target.isReached(by: state) else { continue }
            if let problem = replayed.follow(entry, on: state) {
                throw DumpError("\(folder.path(of: file)): \(problem).")
            }
        }
        guard state.appliedIndex < file.end.index || state.contentHash == reader.header.contentHash
        else {
            throw DumpError(
                "\(folder.path(of: file)): its entries do not lead to the state of its header."
            )
        }
    }

    /// Returns the last entry that may be older than `time`.
    ///
    /// A leader follows each write with a SYNC within a second. So if its next SYNC is later than
    /// that, the entries before it are later than `time`, too.
    private func lastIndex(at time: Int64, after header: SnapshotHeader) throws(DumpError) -> UInt64
    {
        var synced = (index: header.index, term: header.term)
        for file in logs where file.end.index > header.index {
            var reader = try EntryReader(file, in: folder)
            while let entry = try reader.next() {
                guard let stamp = entry.wallTime else { continue }
                if stamp > time {
                    let areLater = entry.term == synced.term && stamp - time > 1_000_000_000
                    return areLater ? synced.index : entry.index - 1
                }
                synced = (entry.index, entry.term)
            }
        }
        return end.index
    }
}

extension Entry {
    /// The time of a SYNC as clients are told it, in Unix nanoseconds; nil for other entries.
    var wallTime: Int64? {
        guard kind == .normal, LogCommand(data) == .v2 else { return nil }
        return data.withUnsafeBytes { bytes in
            guard let view = try? RequestView.decode(bytes), view.method == .sync, view.path.isEmpty
            else { return nil }
            return view.leaderTime &+ (WallStamp(view)?.offset ?? 0)
        }
    }
}

import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// A snapshot of an archive's folder, and the files that continue it without a gap.
struct ArchiveStretch<IO: FileStorage> {
    let folder: ArchiveFolder<IO>
    /// In the order of the log. The first is a snapshot.
    private(set) var files: [ArchiveFile]
    private(set) var end: ArchivePoint

    var begin: ArchivePoint { files[0].end }
    var snapshots: [ArchiveFile] { files.filter { $0.kind == .snapshot } }
    /// nil if the last file cannot be read.
    var endHash: UInt64? { files.last.flatMap { try? folder.header($0) }?.contentHash }
    var range: String { begin.range(to: end) }

    /// - Returns: `strays` are logs that continue nothing. Those before the first snapshot do not
    ///   count, because a retention leaves such files.
    static func all(
        of files: [ArchiveFile], in folder: ArchiveFolder<IO>
    ) -> (stretches: [Self], strays: [ArchiveFile]) {
        var (stretches, strays) = ([Self](), [ArchiveFile]())
        for file in files {
            // Logs overlap if a write has failed after its file got its name.
            let first = file.firstIndex ?? file.end.index + 1
            if let end = stretches.last?.end, first <= end.index + 1 {
                stretches[stretches.count - 1].add(file)
                strays.removeAll { $0.end.index > end.index }
            } else if file.kind == .snapshot {
                stretches.append(Self(folder: folder, files: [file], end: file.end))
            } else if !stretches.isEmpty, file.hasEntries {
                strays.append(file)
            }
        }
        return (stretches, strays)
    }

    private mutating func add(_ file: ArchiveFile) {
        let time = max(end.time, file.end.time)
        files.append(file)
        end = file.end
        end.time = time
    }

    func covers(_ target: RestorePoint) -> Bool {
        if case .time(let time) = target { return begin.time <= time && time <= end.time }
        return begin.matches(target) || (begin.precedes(target) && !end.precedes(target))
    }

    // MARK: Restoring

    /// Returns the state at the target, from the newest snapshot before it that can be read.
    func load(
        _ target: RestorePoint, _ progress: (any ReadProgress)?
    ) throws(BackupError) -> RestoredState {
        var notes: [String] = []
        var start: (file: ArchiveFile, state: RestoredState)?
        for file in snapshots.dropFirst().reversed() where start == nil && file.end.precedes(target)
        {
            do throws(BackupError) { start = (file, try read(file, progress)) } catch {
                notes.append("passed over: \(error)")
            }
        }
        var restored = if let start { start.state } else { try read(files[0], progress) }
        restored.notes = notes
        guard case .time(let time) = target else {
            try replay(on: restored.state, until: target, progress)
            return restored
        }
        let search = try search(time, from: start?.file ?? files[0], restored.state.appliedTerm)
        if let index = search.index {
            try replay(on: restored.state, until: .index(index), progress)
        }
        guard search.holds(for: restored.state) else {
            throw BackupError("\(folder.path): \(search.refusal)", .pointNotCovered)
        }
        return restored
    }

    func verify(_ progress: (any ReadProgress)?) throws(BackupError) {
        try replay(on: try read(files[0], progress).state, until: .end, progress)
        for later in snapshots.dropFirst() { _ = try read(later, progress) }
        for file in files where file.kind == .log && !file.hasEntries && !isReplaced(file) {
            try folder.check(file)
        }
    }

    /// A running member replaces a log without entries by a later one.
    private func isReplaced(_ file: ArchiveFile) -> Bool {
        !file.hasEntries && (try? folder.storage.kind(of: folder.path(of: file))) == nil
    }

    private func read(
        _ snapshot: ArchiveFile, _ progress: (any ReadProgress)?
    ) throws(BackupError) -> RestoredState {
        let path = folder.path(of: snapshot)
        progress?.begin("reading \(path)", totalBytes: 0)
        let memory = progress?.memory ?? .unlimited
        let loaded = try BackupError.catching { () throws(SnapshotLoadError) in
            try LoadedSnapshot.read(
                path, storage: folder.storage, within: memory, progress: { progress?.add($0) })
        }
        guard let header = loaded.header, header.index == snapshot.end.index else {
            throw BackupError("\(path): it was renamed. Restore its original name.")
        }
        let state = MemberState()
        state.acceptsAnyVersion = true
        try BackupError.catching { () throws(MemoryShortage) in
            try state.restore(loaded.image, monotonic: 0, within: memory)
        }
        state.clock.snapshotWasWritten(atWall: header.createdAt)
        let owner = WALMetadata(memberID: header.member, clusterID: header.cluster)
        return RestoredState(state: state, metadata: owner, folderPath: folder.path)
    }

    /// Applies the entries after the state. After each file it compares the state with the one that
    /// the member had.
    private func replay(
        on state: MemberState, until target: RestorePoint, _ progress: (any ReadProgress)?
    ) throws(BackupError) {
        var replayed = ReplayedLog(reading: state, within: progress?.memory ?? .unlimited)
        progress?.begin("reading \(folder.path)", totalBytes: 0)
        for file in files
        where file.hasEntries && file.end.index > state.appliedIndex && !target.isReached(by: state)
        {
            do throws(BackupError) {
                try apply(file, to: state, &replayed, until: target, progress)
            } catch {
                let index = (file.firstIndex ?? 1) - 1
                throw BackupError(
                    "\(error) Earlier entries are available with --at-index \(index).")
            }
        }
    }

    private func apply(
        _ file: ArchiveFile, to state: MemberState, _ replayed: inout ReplayedLog,
        until target: RestorePoint, _ progress: (any ReadProgress)?
    ) throws(BackupError) {
        var reader = try EntryReader(file, in: folder)
        while let entry = try reader.next() {
            progress?.add(record: entry.data.count)
            // The rest of the file is read for its checksum.
            guard entry.index > state.appliedIndex, !target.isReached(by: state) else { continue }
            guard entry.term >= state.appliedTerm else {
                throw BackupError("\(folder.path(of: file)): it belongs to another history.")
            }
            if let problem = replayed.follow(entry, on: state) {
                throw BackupError("\(folder.path(of: file)): \(problem).")
            }
        }
        guard state.appliedIndex < file.end.index || state.contentHash == reader.header.contentHash
        else {
            throw BackupError(
                "\(folder.path(of: file)): its entries do not produce the state in its header."
            )
        }
    }

    private func search(
        _ time: Int64, from snapshot: ArchiveFile, _ term: UInt64
    ) throws(BackupError) -> TimeSearch {
        var (search, index) = (TimeSearch(for: time, term: term), snapshot.end.index)
        search.take(snapshot.end.time, at: index)
        // A later snapshot dates nothing: its member may have lost the leader, or the quorum.
        for file in files.drop(while: { $0 != snapshot }) where file.kind == .log && !search.isDone
        {
            guard !isReplaced(file) else {
                search.take(file.end.time, at: index)
                continue
            }
            var reader = try EntryReader(file, in: folder)
            var stamps = reader.label.stamps.drop { $0.index < index }
            while true {
                while stamps.first?.index == index {
                    search.take(stamps.removeFirst().time, at: index)
                }
                guard let entry = try reader.next() else { break }
                guard entry.index > index else { continue }
                search.take(entry)
                index = entry.index
            }
        }
        return search
    }
}

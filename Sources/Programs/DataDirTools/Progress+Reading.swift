import EtcdFiles
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

extension Progress {
    /// Reads a log record by record.
    ///
    /// - Parameters:
    ///   - totalBytes: the size of all its segments, or 0 if it is unknown.
    ///   - decodes: whether `visit` decodes entries.
    func readLog(
        _ directory: String, _ storage: some FileStorage, from index: UInt64? = nil,
        totalBytes: Int = 0, decodes: Bool = true, _ visit: (LogRecord) -> Bool
    ) throws(DumpError) -> LogScanSummary {
        begin("reading \(directory)", totalBytes: totalBytes)
        return try DumpError.catching { () throws(WALError) in
            try LogScan.run(directory, storage: storage, from: index, within: memory) { record in
                if decodes { add(record: record.frameBytes) } else { add(record.frameBytes) }
                return visit(record)
            }
        }
    }

    func readSnapshot(
        _ path: String, _ storage: some FileStorage
    ) throws(DumpError) -> LoadedSnapshot {
        if (try? storage.open(path, for: .reading).read(count: 2, at: 0)) == [0x1f, 0x8b] {
            throw DumpError("\(path): it is compressed with gzip. Unpack it with gunzip first.")
        }
        if DatabasePlaceholder.exists(at: path, storage) {
            throw DumpError(DatabasePlaceholder.refusal(of: path))
        }
        // `etcdctl snapshot save` gives a file any name.
        if DatabaseContents.recognizes(path, storage: storage) {
            return try readDatabase(path, storage)
        }
        return try load(path, storage)
    }

    private func load(
        _ path: String, _ storage: some FileStorage
    ) throws(DumpError) -> LoadedSnapshot {
        begin("reading \(path)", totalBytes: 0)
        return try DumpError.catching { () throws(SnapshotLoadError) in
            try LoadedSnapshot.read(path, storage: storage, within: memory) { add($0) }
        }
    }

    func readDatabase(
        _ path: String, _ storage: some FileStorage
    ) throws(DumpError) -> LoadedSnapshot {
        begin("reading \(path)", totalBytes: 0)
        return try DumpError.catching { () throws(SnapshotLoadError) in
            try LoadedSnapshot.readDatabase(
                path, storage: storage, within: memory, progress: reached)
        }
    }

    /// Returns the state of `snapshot`, or the empty one.
    func makeState(from snapshot: LoadedSnapshot?) throws(DumpError) -> MemberState {
        let state = MemberState()
        state.acceptsAnyVersion = true
        guard let snapshot else { return state }
        try DumpError.catching { () throws(MemoryShortage) in
            try state.restore(snapshot.image, monotonic: 0, within: memory)
        }
        return state
    }

    /// Returns the state from which a member's log continues.
    ///
    /// - Parameters:
    ///   - importsEtcdData: adds the v3 data of an etcd 3, as a start does.
    ///   - target: an index before these data were abandoned has them, too.
    func makeState(
        from snapshot: LoadedSnapshot?, _ files: MemberFiles, importsEtcdData: Bool,
        for target: RestorePoint = .end, _ storage: some FileStorage
    ) throws(DumpError) -> MemberState {
        if importsEtcdData, let member = files.memberPath {
            try DumpError.catching { () throws(RecoveryError) in
                try CopiedPlaceholder.check(
                    memberPath: member, walPath: files.walPath, storage, within: memory)
            }
        }
        let state = try makeState(from: snapshot)
        guard importsEtcdData, let member = files.memberPath else { return state }
        if EtcdImport.isOpen(for: state) {
            let base = EtcdImport.Base(index: state.appliedIndex, isOwn: snapshot?.header != nil)
            try importDatabase(into: state, after: base, files, for: target, storage)
        }
        try DumpError.catching { () throws(RecoveryError) in
            try SharedLogFile(in: member, storage: storage).recall(into: state)
        }
        return state
    }

    private func importDatabase(
        into state: MemberState, after base: EtcdImport.Base, _ files: MemberFiles,
        for target: RestorePoint, _ storage: some FileStorage
    ) throws(DumpError) {
        guard let snapPath = files.snapPath else { return }
        try DumpError.catching { () throws(RecoveryError) in
            let source = try EtcdImport(
                snapPath: snapPath, walPath: files.walPath, after: base, storage: storage,
                within: memory)
            let index = if case .index(let index) = target { index } else { UInt64.max }
            guard let source, source.fate == .imported || index <= source.lastIndexWithData ?? 0
            else { return }
            begin("reading \(source.databasePath)", totalBytes: 0)
            try source.load(into: state, storage: storage, within: memory, progress: reached)
        }
    }

    /// Returns the newest intact snapshot, or nil if there is none.
    func readNewestSnapshot(
        _ files: MemberFiles, _ storage: some FileStorage
    ) throws(DumpError) -> LoadedSnapshot? {
        let (directory, names) = try files.snapshots(storage)
        for name in names {
            if let loaded = try? load(directory.path(of: name), storage) { return loaded }
        }
        return nil
    }

    /// See `CopiedLog.read`.
    func readCopiedLog(
        _ files: MemberFiles, after snapshot: LoadedSnapshot?, mark: CommitMarkContents?,
        _ storage: some FileStorage
    ) throws(DumpError) -> CopiedLog? {
        begin("reading \(files.walPath)", totalBytes: 0)
        let record = WALSnapshotRecord(
            index: snapshot?.image.index ?? 0, term: snapshot?.image.term ?? 0)
        return try DumpError.catching { () throws(WALError) in
            try CopiedLog.read(
                files.walPath, storage: storage, after: record, of: snapshot?.header?.cluster,
                mark: mark, within: memory, progress: { add($0) })
        }
    }
}

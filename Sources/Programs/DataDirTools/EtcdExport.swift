import Cluster
import EtcdFiles
import TextFormats
import V2Store
import V3Model
import RaftModel
import StateMachine
import StateRecovery
package import Storage
package import StorageIO

/// `export`: converts a member's data dir for etcd 2.3.
///
///     member/snap/<term>-<index>.snap     the store at the end of the committed log
///     member/wal/0…0-0…0.wal              ids, that snapshot, the entries after it, term and vote
///     member/history                      for a kvd that takes the dir over again
///
/// The export includes entries that are not known to be committed, because they may have been
/// acknowledged. It includes term and vote, so that the member does not vote twice.
package struct EtcdExport {
    package var directory = ""
    package var walDirectory: String?
    package var target = ""
    /// The member and cluster ids of the copy, or nil to keep those of the source.
    package var metadata: WALMetadata?

    /// etcd 2.3 cannot hold v3 data. Without this they are an error.
    package var dropsV3 = false

    package init() {}

    package func run(
        _ storage: some FileStorage, _ output: Output, _ progress: Progress
    ) throws(DumpError) -> Bool {
        let source = try StateSource.load(
            directory, wal: walDirectory, .init(importsEtcdData: !dropsV3), storage, progress)
        if !dropsV3 { try checkNoV3(in: source) }
        // An etcd with the member's id would vote and serve as if nothing were wrong.
        if metadata == nil, let flaw = source.flaws.first {
            throw DumpError(
                "\(directory): \(flaw.note). Let kvd catch up with its cluster before the export, "
                    + "or make a new cluster with kvd-dump restore.")
        }
        let image = source.state.image()
        guard image.index > 0 else {
            throw DumpError(
                "\(directory): nothing is committed yet, so there is nothing to export.")
        }
        let snapshot = EtcdSnapshot.encode(image, wallOffset: source.state.clock.wallOffset)
        let name = SnapshotName(term: image.term, index: image.index, format: .etcd)
        try makeDirectories(storage)
        let note = RestoreNote(in: "\(target)/member", storage: storage)
        try DumpError.catching(note.leave)
        if metadata == nil { try copyHistory(of: source, storage) }
        // The log comes last, because etcd takes a dir without a log for empty.
        try write(snapshot, to: "\(target)/member/snap", "\(name)", storage)
        try DumpError.catching(note.remove)
        try write(
            log(source, image), to: "\(target)/member/wal", "\(EtcdLog.segment)", storage)
        progress.end()
        output.line(
            "\(target): member \(source.metadata.memberID) of cluster "
                + "\(source.metadata.clusterID), snapshot of index \(image.index) (term "
                + "\(image.term)), \(source.tail.count) entries after it, \(image.nodeCount) nodes"
        )
        reportChangedKeys(of: image, output)
        return true
    }

    /// etcd's snapshots are JSON, which has U+FFFD for bytes that are not UTF-8.
    private func reportChangedKeys(of image: StateImage, _ output: Output) {
        func isText(_ bytes: UnsafeRawBufferPointer) -> Bool {
            String(validating: bytes, as: UTF8.self) != nil
        }
        var walk = image.store.walk()
        var path: [String] = []
        while let step = walk.next() {
            switch step {
            case .close: path.removeLast()
            case .file(let node), .open(let node):
                path.append(node.withName { String(decoding: $0, as: UTF8.self) })
                if !node.withName(isText) || !node.withValue(isText) {
                    let key = "/" + path.dropFirst().joined(separator: "/")
                    output.line("\(key.quotedAsGo) has bytes that are not UTF-8, and is changed")
                }
                if !node.isDirectory { path.removeLast() }
            }
        }
    }

    /// etcd's snapshot has no history, and the member's peers would refuse it without one.
    private func copyHistory(of source: StateSource, _ storage: some FileStorage) throws(DumpError)
    {
        let files = try? MemberFiles.find(directory, wal: walDirectory, storage: storage)
        var claim =
            files?.historyClaim(storage)
            ?? HistoryClaim(of: source.metadata.memberID, .settled, in: .inherited)
        claim.history.learn(source.state.history)
        guard claim.history != .inherited else { return }
        try DumpError.catching { [claim] () throws(StorageError) in
            try HistoryFile(in: "\(target)/member", storage: storage).save(claim)
        }
    }

    private func checkNoV3(in source: StateSource) throws(DumpError) {
        let view = source.state.v3.view
        let mayBeOn = view.isOn || source.tail.contains { LogCommand($0.data).isV3Switch }
        guard !view.isEmpty || (mayBeOn && source.tail.contains { EtcdLogSign($0) == .v3Write })
        else { return }
        var error = DumpError(
            "\(directory) has v3 data (\(V3Summary(view).text)), which etcd 2.3 cannot hold. Move "
                + "it to an etcd 3 with `etcdctl snapshot save`. To export the v2 keys alone, add "
                + "--drop-v3.")
        error.concernsV3 = true
        throw error
    }

    /// etcd 2.3 stops at an entry that is not of the v2 API.
    private static func withoutV3(_ entry: Entry) -> Entry {
        let isKept = entry.kind != .normal || LogCommand(entry.data) == .v2
        return isKept || entry.data.isEmpty ? entry : Entry(term: entry.term, index: entry.index)
    }

    private func log(_ source: StateSource, _ image: StateImage) -> [UInt8] {
        var log = EtcdLog(metadata ?? source.metadata)
        log.append(WALSnapshotRecord(index: image.index, term: image.term))
        for entry in source.tail {
            log.append(Self.shifted(Self.withoutV3(entry), by: source.state.clock.wallOffset))
        }
        var state = source.hardState
        state.term = max(state.term, image.term)
        state.commit = image.index
        log.append(state)
        return log.bytes
    }

    /// Moves a command's times to the wall clock, like those in the snapshot.
    private static func shifted(_ entry: Entry, by offset: Int64) -> Entry {
        guard offset != 0, entry.kind == .normal, var request = try? Request.decode(entry.data),
            request.method != .unknown
        else { return entry }
        request.time = TimeToLive.shifted(request.time, by: offset)
        request.expiration =
            request.method == .sync ? 0 : TimeToLive.shifted(request.expiration, by: offset)
        var entry = entry
        entry.data = request.encoded()
        return entry
    }

    private func makeDirectories(_ storage: some FileStorage) throws(DumpError) {
        do throws(StorageError) {
            if try storage.kind(of: target) == nil {
                try storage.createDirectory(target)
            } else if try !storage.list(target).allSatisfy(FileSystemNames.contains) {
                throw StorageError(.createDirectory, target, code: 39)  // ENOTEMPTY
            }
            for name in ["member", "member/snap", "member/wal"] {
                try storage.createDirectory("\(target)/\(name)")
            }
            try storage.syncDirectory("\(target)/member")
            try storage.syncDirectory(target)
            try storage.syncDirectory(parentPath(of: target))
        } catch {
            throw DumpError("\(error)")
        }
    }

    private func write(
        _ bytes: [UInt8], to directory: String, _ name: String, _ storage: some FileStorage
    ) throws(DumpError) {
        do throws(StorageError) {
            let (temporary, path) = ("\(directory)/\(name).tmp", "\(directory)/\(name)")
            let file = try storage.open(temporary, for: .replacing)
            // Keeps a server from starting here.
            try file.lockExclusively()
            defer { withExtendedLifetime(file) {} }
            try file.write(bytes, at: 0)
            try file.sync()
            // A server may have started here before the lock was taken.
            guard try storage.kind(of: path) == nil else {
                throw StorageError(.rename, temporary, code: 17)  // EEXIST
            }
            try storage.rename(temporary, to: path)
            try storage.syncDirectory(directory)
        } catch {
            throw DumpError("\(error)")
        }
    }
}

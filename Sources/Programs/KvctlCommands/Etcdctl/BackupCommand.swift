import DataDirTools
import Foundation
import Glibc
import RaftModel
import Storage
import StorageIO

/// `backup` copies a data dir of kvd or etcd 2. Both can open the copy with `--force-new-cluster`.
///
/// As with etcdctl, the copy gets new member and cluster ids, so that it cannot be mistaken for the
/// original member.
enum BackupCommand {
    static func run(_ context: EtcdctlContext) async throws {
        let (source, target) = (context.own.text("data-dir"), context.own.text("backup-dir"))
        let snap = path(target, "member/snap")
        do throws(DumpError) { try makeDirectories(snap) } catch {
            throw fail("failed creating backup snapshot dir \(snap): \(error)")
        }
        let (givenWAL, ownWAL) = (context.own.text("wal-dir"), context.own.text("backup-wal-dir"))
        let sourceWAL = givenWAL.isEmpty ? path(source, "member/wal") : givenWAL
        let targetWAL = ownWAL.isEmpty ? path(target, "member/wal") : ownWAL
        for needed in [path(source, "member/snap"), sourceWAL] where access(needed, F_OK) != 0 {
            throw fail("open \(needed): no such file or directory")
        }
        guard names(in: sourceWAL).contains(where: { $0.hasSuffix(".wal") }) else {
            throw fail("wal: file not found")
        }
        guard names(in: targetWAL).isEmpty else { throw fail("file already exists") }

        // The target may have other files in it.
        let new = path(target, ".etcdctl-backup-\(getpid())")
        defer { try? FileManager.default.removeItem(atPath: new) }
        do throws(DumpError) {
            var export = EtcdExport()
            (export.directory, export.target) = (source.isEmpty ? "." : source, new)
            export.walDirectory = givenWAL.isEmpty ? nil : givenWAL
            export.metadata = WALMetadata(
                memberID: MemberID(.random(in: 1...UInt64(Int64.max))),
                clusterID: ClusterID(.random(in: 1...UInt64(Int64.max))))
            try write(export)
            // Another run may have finished meanwhile.
            guard names(in: targetWAL).isEmpty else { throw DumpError("file already exists") }
            // The log comes last, because etcd treats a dir without a log as empty.
            try move(path(new, "member/snap"), to: snap)
            try makeDirectories(targetWAL)
            try copy(path(new, "member/wal"), to: targetWAL)
        } catch {
            throw fail("\(error)")
        }
    }

    /// Like etcdctl's, this backup has only the v2 keys.
    private static func write(_ export: EtcdExport) throws(DumpError) {
        let (storage, silent) = (PosixStorage(), Output { _ in .written })
        do throws(DumpError) { _ = try export.run(storage, silent, Progress(nil)) } catch {
            guard error.concernsV3 else { throw error }
            GoLog.print("the backup lacks the v3 data: `kvctl backup` saves both key spaces")
            var export = export
            export.dropsV3 = true
            _ = try export.run(storage, silent, Progress(nil))
        }
    }

    private static func move(_ files: String, to target: String) throws(DumpError) {
        let storage = PosixStorage()
        do throws(StorageError) {
            for name in try storage.list(files) {
                try storage.rename("\(files)/\(name)", to: "\(target)/\(name)")
            }
            try storage.syncDirectory(target)
        } catch {
            throw DumpError("\(error)")
        }
    }

    /// Copies instead of renaming, because `--backup-wal-dir` may be on another file system.
    private static func copy(_ files: String, to target: String) throws(DumpError) {
        let storage = PosixStorage()
        do throws(StorageError) {
            for name in try storage.list(files) {
                let bytes = try storage.open("\(files)/\(name)", for: .reading).readAll()
                let pending = try PendingFile("\(target)/\(name)", suffix: ".tmp", storage: storage)
                defer { pending.discard() }
                try pending.file.write(bytes, at: 0)
                try pending.sync()
                try pending.publish()
            }
        } catch {
            throw DumpError("\(error)")
        }
    }

    private static func names(in directory: String) -> [String] {
        (try? PosixStorage().list(directory)) ?? []
    }

    private static func path(_ directory: String, _ name: String) -> String {
        guard !directory.isEmpty else { return name }
        return directory.hasSuffix("/") ? directory + name : "\(directory)/\(name)"
    }

    private static func fail(_ text: String) -> Exit {
        GoLog.print(text)
        return Exit(1)
    }

    /// Creates a directory and its missing parents.
    private static func makeDirectories(_ path: String) throws(DumpError) {
        var directory = path.hasPrefix("/") ? "/" : ""
        for name in path.split(separator: "/") {
            if !directory.isEmpty, directory != "/" { directory += "/" }
            directory += name
            guard mkdir(directory, 0o700) != 0 else { continue }
            // The existing entry may be a file.
            if errno == EEXIST, access(directory + "/.", F_OK) == 0 { continue }
            let code = errno == EEXIST ? ENOTDIR : errno
            throw DumpError("mkdir \(directory): \(String(cString: strerror(code)).lowercased())")
        }
    }
}

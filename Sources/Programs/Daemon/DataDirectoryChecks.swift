import EtcdFiles
import Glibc
import MemberDriver
import ServerSettings
import StateRecovery
import Storage
import StorageIO
import TextFormats

/// Looks at the data dir before a start, and for `--check`. Changes nothing and takes no lock, so
/// another server may be running there.
struct DataDirectoryChecks {
    private let configuration: ServerConfiguration
    private let isProxy: Bool
    private let storage = PosixStorage()

    /// A directory of backups may have many logs.
    private static let findsShownMax = 3

    init(_ configuration: ServerConfiguration, isProxy: Bool) {
        (self.configuration, self.isProxy) = (configuration, isProxy)
    }

    private var path: String { configuration.dataDirectory }

    private var hasLog: Bool {
        StartProbe.finds { () throws(StorageError) in
            try DataDirectory.findsWAL(path, storage: storage, walPath: configuration.walDirectory)
        }
    }

    /// Blocks. For `--check` it reads the whole log, and finds what a start finds as it goes on.
    var findings: ConfigurationProblems {
        var findings = isProxy ? ConfigurationProblems() : misplacedFiles
        if findings.faults.isEmpty { findings.add(layout) }
        if findings.faults.isEmpty, !isProxy { findings.add(hasLog ? lostDatabase : lostLog) }
        guard findings.faults.isEmpty, configuration.isCheckOnly else { return findings }
        findings.add(permissions)
        if !isProxy, hasLog { findings.add(damage) }
        return findings
    }

    // MARK: The place

    private var misplacedFiles: ConfigurationProblems {
        var findings = ConfigurationProblems()
        let search = LogSearch(dataDirectory: path, walDirectory: configuration.walDirectory)
        let isNew = !search.isMemberInPlace
        // A member that joins gets the cluster's data, and may have its old files set aside.
        let isJoining = configuration.initialClusterState == .existing
        var finds = search.finds()
        if isNew, let find = finds.first(where: { $0.overlaps || !isJoining }) {
            findings.refuse(
                "\(flags) no member, but \(find.path.quotedAsGo) holds the data of one. kvd does "
                    + "not create an empty store beside it",
                advice: "\(advice(find)). For a new member, choose a separate directory.")
            return findings
        }
        if isNew, hasLog, isLogBound, !configuration.forcesNewCluster {
            findings.refuse(
                "\(path.quotedAsGo) has no member dir, and the log in "
                    + "\(configuration.walPath.quotedAsGo) is unsafe without it: its member was "
                    + "fenced, or has lost entries",
                advice: "Correct \(configuration.spelling("data-dir")). If that dir is lost, "
                    + "remove the member, and add it again with an empty log directory.")
            return findings
        }
        if isNew, finds.isEmpty, configuration.isDataDirectoryDefault {
            finds = search.membersOfOtherNames()
        }
        for find in finds.prefix(Self.findsShownMax) {
            findings.warn(
                "\(find.path.quotedAsGo) holds a member's data, which is ignored: the log in use "
                    + "is \(configuration.walPath.quotedAsGo)")
        }
        for path in [path, configuration.walDirectory ?? ""]
        where isNew && LogSearch.withoutStrayCharacters(path) != path {
            findings.warn("the path \(path.quotedAsGo) has stray characters, and is used as it is")
        }
        return findings
    }

    private var isLogBound: Bool {
        access(DataDirectory<PosixStorage>.bindingPath(in: configuration.walPath), F_OK) == 0
    }

    /// The flags about the place, as the subject of a sentence.
    private var flags: String {
        let data = "\(configuration.spelling("data-dir")) \(path.quotedAsGo)"
        guard let wal = configuration.walDirectory else { return "\(data) contains" }
        return "\(data) and \(configuration.spelling("wal-dir")) \(wal.quotedAsGo) contain"
    }

    private func advice(_ find: LogSearch.Find) -> String {
        switch find.way {
        case .dataDirectory(let path): "Set \(configuration.line("data-dir", shown(path)))"
        case .logDirectory(let path):
            "Set \(configuration.line("wal-dir", shown(path))), with that member's data dir"
        case .defaultLogDirectory:
            "Remove \(configuration.spelling("wal-dir")), or move the files of that log into "
                + shown(configuration.walPath)
        }
    }

    /// Quotes a path if that makes characters visible.
    private func shown(_ path: String) -> String {
        LogSearch.withoutStrayCharacters(path) == path ? path : path.quotedAsGo
    }

    private var layout: ConfigurationProblems {
        var findings = ConfigurationProblems()
        do throws(DataDirectoryError) {
            let kind = try DataDirectoryKind.inspect(path, storage: storage)
            if let code = kind.objection(toProxy: isProxy) {
                throw DataDirectoryError(code, path: path)
            }
        } catch {
            findings.refuse("\(error)")
        }
        return findings
    }

    private var lostLog: ConfigurationProblems {
        var findings = ConfigurationProblems()
        let database = Etcd3DataDirectory.sign(in: path) ?? EtcdDatabaseName.etcdsPath(in: path)
        let hasMembers = (try? EtcdDatabase(database, storage: storage))?.hasMembers
        do throws(RecoveryError) {
            try MemberStart.checkNoMemberLived(
                in: path, walPath: configuration.walPath, storage: storage,
                otherSigns: hasMembers == true ? [database] : [])
        } catch {
            findings.refuse("\(error)")
        }
        return findings
    }

    private var lostDatabase: ConfigurationProblems {
        var findings = ConfigurationProblems()
        let (member, log) = ("\(path)/member", configuration.walPath)
        let memory = configuration.recoveryOptions.memory
        do throws(RecoveryError) {
            try CopiedPlaceholder.check(memberPath: member, walPath: log, storage, within: memory)
            try EtcdImport.checkLogIsNotAlone(
                memberPath: member, walPath: log, storage, within: memory)
        } catch {
            findings.refuse(StartMemory(configuration).text(of: error))
        }
        return findings
    }

    // MARK: For --check

    /// A missing data dir is only a warning, because a service manager may make it.
    private var permissions: ConfigurationProblems {
        var findings = ConfigurationProblems()
        let parts = isProxy ? [] : ["\(path)/member", "\(path)/member/snap", configuration.walPath]
        for directory in [path] + parts {
            let existing = nearestExisting(directory)
            guard access(existing, W_OK | X_OK) != 0 else { continue }
            let error = StorageError(.write, existing, code: errno)
            if existing == directory {
                findings.refuse("\(error)")
            } else {
                findings.warn("\(error)")
            }
            break
        }
        return findings
    }

    private func nearestExisting(_ path: String) -> String {
        var path = path
        while access(path, F_OK) != 0, parentPath(of: path) != path { path = parentPath(of: path) }
        return path
    }

    private var damage: ConfigurationProblems {
        var findings = ConfigurationProblems()
        let note = "\(path)/member/\(DataDirectoryNote.rejoining.rawValue)"
        let memory = StartMemory(configuration)
        let rejoins = configuration.rejoins || access(note, F_OK) == 0
        let isMixed = MixedFiles.maySettle(
            path, walPath: configuration.walPath, storage: storage,
            within: configuration.recoveryOptions.memory)
        if rejoins || isMixed {
            if memory.isExceeded { findings.refuse(memory.refusal) }
            if rejoins { return findings }
            findings.warn(
                "\(path) has a restored log, or an earlier copy over its files. kvd resolves or "
                    + "rejects them at startup, so they are not checked")
            return findings
        }
        do throws(RecoveryError) {
            let preview = try memory.preview()
            if let index = preview.lostIndex, !configuration.forcesNewCluster {
                findings.refuse(
                    "the log in \(configuration.walPath) ends before index \(index), which this "
                        + "member had applied",
                    advice: "Start it with --rejoin, or restore the data dir from a backup.")
            }
        } catch {
            findings.refuse(memory.text(of: error))
        }
        return findings
    }
}

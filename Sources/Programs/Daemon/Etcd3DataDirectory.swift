import Cluster
import EtcdFiles
import Glibc
import Logging
import Platform
import ServerSettings
import StateRecovery
import Storage
import StorageIO
import TextFormats

/// A data dir that an etcd 3 has used. Its database has etcd's name until v3 takes writes.
///
/// The start imports its v3 data, unless a kvd before 0.3 has continued without them. Then their
/// users protect nothing. From 3.4 on, etcd serves the v2 API only with `--enable-v2`, so such a
/// dir with v3 auth needs that flag.
struct Etcd3DataDirectory {
    let databasePath: String
    private let configuration: ServerConfiguration
    private let storage = PosixStorage()

    /// Returns nil unless the data dir has the database of an etcd 3.
    init?(_ configuration: ServerConfiguration) {
        databasePath = EtcdDatabaseName.etcdsPath(in: configuration.dataDirectory)
        self.configuration = configuration
        guard Self.isDatabase(databasePath) else { return nil }
    }

    /// Returns the file that shows that an etcd 3 has used the data dir, or nil.
    static func sign(in path: String) -> String? {
        let paths = EtcdDatabaseName.allCases.map { $0.path(in: "\(path)/member/snap") }
        return paths.first(where: isDatabase)
    }

    /// Returns a reason if etcd may have let no caller in without a password: it had v3 auth, and
    /// no `--enable-v2`.
    static func reasonToCloseV2(_ configuration: ServerConfiguration)
        -> (text: String, isCertain: Bool)?
    {
        guard !configuration.setFlags.contains("enable-v2") else { return nil }
        for name in EtcdDatabaseName.allCases {
            let path = name.path(in: "\(configuration.dataDirectory)/member/snap")
            guard isDatabase(path) else { continue }
            let hasAuth = (try? EtcdDatabase(path, storage: PosixStorage()))?.isAuthEnabled
            if hasAuth == true || name == .emptiedWithAuth {
                return ("etcd had v3 auth here", true)
            }
            if hasAuth == nil, !mayBePlaceholder(path) {
                return ("\(path) cannot be read, and etcd may have had v3 auth here", false)
            }
        }
        return nil
    }

    private static func isDatabase(_ path: String) -> Bool {
        isFile(path)
            && !StartProbe.finds { () throws(StorageError) in
                try DatabasePlaceholder.check(path, PosixStorage())
            }
    }

    /// A damaged placeholder is renamed like a database, but is smaller than one of its pages.
    private static func mayBePlaceholder(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_size < 1024
    }

    private static func isFile(_ path: String) -> Bool {
        StartProbe.finds { () throws(StorageError) in try PosixStorage().kind(of: path) == .file }
    }

    /// Undoes kvd's changes after its stop, and logs how to go on. Blocks.
    static func handBack(_ directory: DataDirectory<PosixStorage>, within memory: MemoryCeiling) {
        let log = Logger(label: "etcdmain")
        var problem = "kvd has continued its log"
        do {
            if let handBack = try EtcdHandBack(directory, within: memory) {
                try handBack.run()
                return log.critical(
                    """
                    the other members run etcd 3. \(directory.path) is again as etcd left it, so \
                    etcd can still use it
                    """)
            }
        } catch {
            problem = "\(error)"
        }
        log.critical(
            """
            the other members run etcd 3, which cannot use \(directory.path): \(problem). Switch \
            them to kvd, or remove this member and add it again with an empty data dir
            """)
    }

    /// Whether kvd has never run here. Only kvd writes the vote record.
    var isUntouched: Bool { !Self.isFile("\(configuration.dataDirectory)/member/vote") }

    /// Whether etcd's tool has made the log, which may have been copied into a kvd's dir.
    var isNewlyRestored: Bool {
        MixedFiles.holdsRestoreByEtcd(
            walPath: configuration.walPath, storage: storage,
            within: configuration.recoveryOptions.memory)
    }

    /// Reads the database's first pages, and possibly the log. Blocks.
    var findings: ConfigurationProblems {
        var findings = ConfigurationProblems()
        let (base, hasV3) = newestSnapshot
        guard !hasV3 else { return findings }
        let source: EtcdImport?
        do throws(RecoveryError) {
            source = try EtcdImport(
                snapPath: snapPath, walPath: configuration.walPath, after: base, storage: storage,
                within: configuration.recoveryOptions.memory)
        } catch {
            findings.refuse(StartMemory(configuration).text(of: error))
            return findings
        }
        guard let source, source.fate != .imported else { return findings }
        if source.fate == .abandoned { findings.warn(abandonment(source)) }
        if !configuration.setFlags.contains("enable-v2") {
            addFindingsWithoutFlag(source.database, to: &findings)
        } else if source.database?.isAuthEnabled == true {
            findings.warn(
                """
                v3 auth is on in \(databasePath), which is not served. It protects neither the v2 \
                keys nor /v2/members: the v2 API has users of its own (/v2/auth)
                """)
        }
        return findings
    }

    /// The other members, or none if the log cannot be read, which the start reports. Blocks.
    func peers() throws(StartError) -> [Member] {
        try StartMemory(configuration).previewMembers()?.peers ?? []
    }

    private var snapPath: String { parentPath(of: databasePath) }

    private var newestSnapshot: (EtcdImport.Base, hasV3: Bool) {
        let snapshots = SnapshotDirectory(snapPath, storage: storage)
        guard let name = try? snapshots.list().first else {
            return (EtcdImport.Base(index: 0, isOwn: false), false)
        }
        let isOwn = name.format == .kvd
        // The start deals with a snapshot that is damaged.
        let hasV3 = isOwn && (try? snapshots.open(name).header.hasV3) != false
        return (EtcdImport.Base(index: name.index, isOwn: isOwn), hasV3)
    }

    private func abandonment(_ source: EtcdImport) -> String {
        let key = source.database?.newestKey.map { String(decoding: $0.prefix(200), as: UTF8.self) }
        let data = key.map { "holds v3 keys, such as \($0.quotedAsGo)" } ?? "may hold v3 data"
        // The log can have writes that the database lacks.
        let copy = source.lastIndexWithData.map {
            "\(configuration.dataDirectory) --at-index \($0)"
        }
        return """
            \(configuration.dataDirectory) \(data). An earlier kvd has continued this cluster \
            without them, so THEY ARE NOT SERVED, and the v3 key space begins empty. \
            `kvd-dump restore \(copy ?? source.databasePath)` makes a new cluster with them
            """
    }

    /// - Parameter store: nil if it is unreadable.
    private func addFindingsWithoutFlag(
        _ store: EtcdDatabase?, to findings: inout ConfigurationProblems
    ) {
        let situation =
            "\(configuration.dataDirectory) was written by etcd 3, which since 3.4 serves no v2 "
            + "API without --enable-v2"
        guard store?.isAuthEnabled == false else {
            return findings.refuse(
                "\(situation), and v3 auth \(store == nil ? "may be" : "is") on there. kvd would "
                    + "let clients without a password write keys and add members",
                advice: "If the v2 API is wanted, set --enable-v2, and protect it with "
                    + "certificates or with users of the v2 API.")
        }
        findings.warn("\(situation). kvd serves both APIs. Set --enable-v2")
    }
}

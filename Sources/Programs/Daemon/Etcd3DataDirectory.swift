import DataDirTools
import EtcdFiles
import ServerSettings
import Storage
import StorageIO
import TextFormats

/// A data dir that an etcd 3 has used. Its database stays there, so each start sees the same.
///
/// From 3.4 on, etcd serves the v2 API only with `--enable-v2`. Without that flag:
///
///     v3 auth is on, or the database is unreadable     no start: v2 would bypass the passwords
///     no v2 data, and kvd has never run here           no start: v2 was never in use
///     otherwise                                        a warning
struct Etcd3DataDirectory {
    let databasePath: String
    private let configuration: ServerConfiguration
    private let storage = PosixStorage()

    /// Returns nil unless the data dir has the database of an etcd 3.
    init?(_ configuration: ServerConfiguration) {
        databasePath = EtcdDatabase.path(in: configuration.dataDirectory)
        self.configuration = configuration
        guard (try? storage.kind(of: databasePath)) == .file else { return nil }
    }

    /// Reads the database, and without `--enable-v2` possibly the log. Blocks.
    var findings: ConfigurationProblems {
        var findings = ConfigurationProblems()
        var store: EtcdDatabase?
        do throws(EtcdDatabaseError) {
            store = try EtcdDatabase(databasePath, walPath: configuration.walPath, storage: storage)
        } catch {
            findings.warn("\(error). It may hold v3 keys, which kvd does not serve")
        }
        if let key = store?.newestKey {
            findings.warn(
                """
                \(configuration.dataDirectory) holds v3 keys, such as \
                \(String(decoding: key.prefix(200), as: UTF8.self).quotedAsGo). kvd serves the v2 \
                API only: THE PROGRAMS THAT USE THESE KEYS DO NOT GET THEM. Keep an etcd for those \
                programs. The keys stay in \(databasePath)
                """)
        }
        if !configuration.setFlags.contains("enable-v2") {
            addFindingsWithoutFlag(store, to: &findings)
        } else if store?.isAuthEnabled == true {
            findings.warn(
                """
                v3 auth is on in \(databasePath). As in etcd, it protects neither the v2 keys nor \
                /v2/members: the v2 API has users of its own (/v2/auth)
                """)
        }
        return findings
    }

    /// - Parameter store: nil if it is unreadable.
    private func addFindingsWithoutFlag(
        _ store: EtcdDatabase?, to findings: inout ConfigurationProblems
    ) {
        let situation =
            "\(configuration.dataDirectory) is of an etcd 3, which from 3.4 on serves no v2 API "
            + "without --enable-v2"
        if store?.isAuthEnabled != false {
            findings.refuse(
                "\(situation), and v3 auth \(store == nil ? "may be" : "is") on there. kvd would "
                    + "let callers without a password write keys and add members",
                advice: "Keep etcd. If the v2 API is wanted, set --enable-v2, and protect it with "
                    + "certificates or with users of the v2 API.")
        } else if wasV2NeverUsed {
            findings.refuse(
                "\(situation), and it holds no v2 keys. kvd would serve an empty store",
                advice: "Keep etcd for programs that use the v3 API. If the v2 API is wanted, set "
                    + "--enable-v2.")
        } else {
            findings.warn(
                "\(situation). kvd serves it, because it has been in use there. Set --enable-v2")
        }
    }

    /// False if the log cannot be read, which the start reports.
    private var wasV2NeverUsed: Bool {
        let path = configuration.dataDirectory
        // Only kvd writes this file.
        if (try? storage.kind(of: "\(path)/member/vote")) == .file { return false }
        let preview = try? StartPreview(path, walPath: configuration.walPath, storage: storage)
        return preview?.hasV2Data == false
    }
}

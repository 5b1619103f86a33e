import Glibc
import ServerSettings
import StorageIO
import TextFormats

/// Looks at the places outside the data dir that a member writes to. `--check` refuses one that
/// cannot be used. A start only warns, because clients must not wait for a backup's volume.
struct OutputChecks {
    private let configuration: ServerConfiguration
    private(set) var findings = ConfigurationProblems()

    init(_ configuration: ServerConfiguration) {
        self.configuration = configuration
        if let archive = configuration.archive {
            checkDirectory(archive.directory, of: "wal-archive")
            if let text = archive.command { checkCommand(text) }
        }
        if let path = configuration.auditLogPath { checkAuditLog(path) }
        for flag in ["wal-archive-command", "wal-archive-retention"]
        where configuration.archive == nil && configuration.setFlags.contains(flag) {
            findings.refuse(
                "\(configuration.spelling(flag)) is set, but there is no archive",
                advice: "Set \(configuration.spelling("wal-archive")) to a directory.")
        }
    }

    private mutating func object(_ text: String, advice: String) {
        guard configuration.isCheckOnly else { return findings.warn("\(text). \(advice)") }
        findings.refuse(text, advice: advice)
    }

    /// The member makes a missing directory.
    private mutating func checkDirectory(_ path: String, of flag: String) {
        // This is the form of a URL, and of a target of rclone or scp.
        guard !path.prefix(while: { $0 != "/" }).contains(":") else {
            return object(
                "\(configuration.spelling(flag)) takes a local directory, not a URL or a remote",
                advice: "Send its files there with --wal-archive-command. For a directory with a "
                    + "colon in its name, begin the path with ./")
        }
        // A start does not look, because a network file system may hang.
        guard configuration.isCheckOnly else { return }
        var existing = path
        while access(existing, F_OK) != 0, parentPath(of: existing) != existing {
            existing = parentPath(of: existing)
        }
        let isDirectory = (try? PosixStorage().kind(of: existing)) == .directory
        guard !isDirectory || access(existing, W_OK | X_OK) != 0 else { return }
        let reason = String(cString: strerror(isDirectory ? errno : ENOTDIR))
        object(
            "\(configuration.spelling(flag)) cannot write in \(existing.quotedAsGo): \(reason)",
            advice: "Choose a directory where this user may create files.")
    }

    private mutating func checkAuditLog(_ path: String) {
        let exists = access(path, F_OK) == 0
        let isDirectory = (try? PosixStorage().kind(of: path)) == .directory
        guard isDirectory || access(exists ? path : parentPath(of: path) + "/.", W_OK) != 0 else {
            return
        }
        let reason = String(cString: strerror(isDirectory ? EISDIR : errno))
        object(
            "\(configuration.spelling("audit-log")) cannot write \(path.quotedAsGo): \(reason)",
            advice: "Name a file in a directory where this user may write.")
    }

    private mutating func checkCommand(_ text: String) {
        let flag = configuration.spelling("wal-archive-command")
        guard let command = CommandTemplate(text) else {
            return findings.refuse(
                "\(flag) has no program, or an unterminated quote",
                advice: "Write it as: rclone copyto %p remote:kvd/%f")
        }
        if let character = command.shellOperator {
            return object(
                "\(flag) has \(character) outside quotes, but no shell runs it",
                advice: "Start one, and pass the names as arguments: "
                    + #"sh -c 'install -D -m 600 "$1" "/mnt/kvd/$2"' sh %p %f"#)
        }
        if text.contains("%p"), !text.contains("%f") {
            findings.warn(
                "\(flag) has no %f. If the copy drops the directories, it mixes the files of "
                    + "members and histories, and a restore may refuse it")
        }
        guard !command.isInstalled else { return }
        object(
            """
            \(flag) names \(command.words[0].quotedAsGo), which is not an executable on this \
            machine
            """,
            advice: "Install it, or give its full path.")
    }
}

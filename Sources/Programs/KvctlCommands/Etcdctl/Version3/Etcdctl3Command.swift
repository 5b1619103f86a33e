/// A command of etcdctl 3, with its help, flags and action.
struct Etcdctl3Command: Sendable {
    typealias Action = @Sendable (Etcdctl3Context) async throws -> Void

    /// One word, or a group and a word.
    let path: [String]
    /// Its arguments: `NAME` is needed, `[NAME]` is optional, and `...` allows any number.
    let arguments: [String]
    let usage: String
    let flags: [GoFlag]
    let action: Action

    /// - Parameter form: the command's words in lower case, then its arguments.
    init(_ form: String, _ usage: String, flags: [GoFlag] = [], _ action: @escaping Action) {
        let words = form.split(separator: " ").map(String.init)
        path = Array(words.prefix { $0.first?.isLowercase == true })
        arguments = Array(words.dropFirst(path.count))
        (self.usage, self.flags, self.action) = (usage, flags, action)
    }

    static let all: [Etcdctl3Command] =
        Key3Commands.all + [Txn3Command.command, Watch3Command.command] + Lease3Commands.all
        + Endpoint3Commands.all + Member3Commands.all + Snapshot3Commands.all + User3Commands.all
        + Role3Commands.all + Lock3Commands.all + [version]

    /// The other commands of etcdctl 3.5. They make the same abbreviations ambiguous as there.
    private static let absent = [["check"], ["completion"], ["help"], ["make-mirror"]]

    /// Replaces each word that begins exactly one command or group by its whole name.
    static func expand(_ words: [String]) -> [String] {
        var (paths, expanded) = (all.map(\.path) + absent, words)
        for (level, word) in words.prefix(2).enumerated() {
            let names = Set(paths.filter { $0.count > level }.map { $0[level] })
            let matches = names.contains(word) ? [word] : names.filter { $0.hasPrefix(word) }
            guard let name = matches.first, matches.count == 1, !word.isEmpty else { break }
            expanded[level] = name
            paths = paths.filter { $0.count > level && $0[level] == name }
        }
        return expanded
    }

    private static let version = Etcdctl3Command(
        "version", "prints the version of etcdctl that this follows"
    ) { _ in
        Console.print(
            "etcdctl version: \(Etcdctl3App.version).16\nAPI version: \(Etcdctl3App.version)")
    }

    static let globalFlags: [GoFlag] = [
        GoFlag("endpoints", kind: .text("127.0.0.1:2379"), usage: "members, separated by commas"),
        GoFlag(
            "discovery-srv", "d", kind: .text(""),
            usage: "a domain whose SRV records name the members"),
        GoFlag(
            "discovery-srv-name", kind: .text(""), usage: "a suffix of the service in those records"
        ),
        GoFlag("insecure-discovery", usage: "false ignores records without TLS"),
        GoFlag("cacert", kind: .text(""), usage: "the authorities of the servers' certificates"),
        GoFlag("cert", kind: .text(""), usage: "the client's certificate"),
        GoFlag("key", kind: .text(""), usage: "the key of that certificate"),
        GoFlag("insecure-transport", usage: "false uses TLS for endpoints without a scheme"),
        GoFlag("insecure-skip-tls-verify", usage: "accepts any certificate of a server"),
        GoFlag(
            "user", kind: .text(""), usage: "NAME:PASSWORD, or NAME to be asked for the password"),
        GoFlag("password", kind: .text(""), usage: "the password, if --user has only the name"),
        GoFlag(
            "write-out", "w", kind: .text("simple"),
            usage: "simple, json, table, fields or protobuf"),
        GoFlag("hex", usage: "prints keys and values in hexadecimal"),
        GoFlag(
            "command-timeout", kind: .duration("5s"),
            usage: "the time for reaching a member, and for its answer"),
        GoFlag("dial-timeout", kind: .duration("2s"), usage: "the time for one connection"),
        GoFlag("keepalive-time", kind: .duration("2s"), usage: "has no effect"),
        GoFlag("keepalive-timeout", kind: .duration("6s"), usage: "has no effect"),
        GoFlag("debug", usage: "prints the URL of each request"), .help,
    ]

    private var form: String { (path + arguments).joined(separator: " ") }

    func check(argumentsCount count: Int) throws(Etcdctl3Error) {
        let needed = arguments.prefix { !$0.hasPrefix("[") }.count
        let isOpen = arguments.last?.contains("...") == true
        guard count < needed || count > arguments.count && !isOpen else { return }
        throw .usage(
            "too \(count < needed ? "few" : "many") arguments. The command is: etcdctl \(form)")
    }

    var help: String {
        let own = flags.isEmpty ? "" : "\nOPTIONS:\n" + Self.lines(flags)
        return "USAGE:\n  etcdctl \(form)\n\nIt \(usage).\n\(own)\nGLOBAL OPTIONS:\n"
            + Self.lines(Self.globalFlags)
    }

    static func help(listing commands: [Etcdctl3Command]) -> String {
        let list = TabbedText.align(
            commands.map { "  \($0.path.joined(separator: " "))\t\($0.usage)\n" }.joined())
        return
            "USAGE:\n  etcdctl COMMAND [OPTIONS] [ARGUMENTS]\n\n"
            + "COMMANDS:\n\(list)\nGLOBAL OPTIONS:\n"
            + lines(globalFlags)
    }

    private static func lines(_ flags: [GoFlag]) -> String {
        TabbedText.align(flags.map { "  \($0.summary)\t\($0.usage)\n" }.joined())
    }
}

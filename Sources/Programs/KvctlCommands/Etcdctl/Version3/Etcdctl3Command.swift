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

    static func version(of tool: String) -> Etcdctl3Command {
        Etcdctl3Command("version", "prints the version of \(tool) that this is compatible with") {
            _ in
            Console.print(
                "\(tool) version: \(Etcdctl3App.version).16\nAPI version: \(Etcdctl3App.version)")
        }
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
        GoFlag("cacert", kind: .text(""), usage: "CA certificates for verifying servers"),
        GoFlag("cert", kind: .text(""), usage: "the client's certificate"),
        GoFlag("key", kind: .text(""), usage: "the key of that certificate"),
        GoFlag("insecure-transport", usage: "false uses TLS for endpoints without a scheme"),
        GoFlag("insecure-skip-tls-verify", usage: "accepts any server certificate"),
        GoFlag(
            "user", kind: .text(""), usage: "NAME:PASSWORD, or NAME to prompt for the password"),
        GoFlag("password", kind: .text(""), usage: "the password, if --user has only the name"),
        GoFlag("auth-jwt-token", kind: .text(""), usage: "a token to send in place of a user"),
        GoFlag("max-request-bytes", kind: .number("0"), usage: "refuses a larger request"),
        GoFlag("max-recv-bytes", kind: .number("0"), usage: "refuses a larger response"),
        Etcdctl3Output.flag,
        GoFlag("hex", usage: "prints keys and values in hexadecimal"),
        GoFlag(
            "command-timeout", kind: .duration("5s"),
            usage: "the timeout for reaching a member and getting its response"),
        GoFlag(
            "dial-timeout", kind: .duration("2s"), usage: "the timeout for one connection attempt"),
        GoFlag("keepalive-time", kind: .duration("2s"), usage: "has no effect"),
        GoFlag("keepalive-timeout", kind: .duration("6s"), usage: "has no effect"),
        GoFlag("debug", usage: "prints the URL of each request"), .help,
    ]

    var form: String { (path + arguments).joined(separator: " ") }

    func check(argumentsCount count: Int, of tool: String = "etcdctl") throws(Etcdctl3Error) {
        let needed = arguments.prefix { !$0.hasPrefix("[") }.count
        let isOpen = arguments.last?.contains("...") == true
        guard count < needed || count > arguments.count && !isOpen else { return }
        throw .usage(
            "too \(count < needed ? "few" : "many") arguments. The command is: \(tool) \(form)")
    }
}

internal import ArgumentParser
internal import CommandSupport
internal import KVClient
internal import TextFormats

/// The options that select the cluster and the output format.
struct ConnectionOptions: ParsableArguments {
    @Option(
        name: [.long, .customShort("e")],
        help: ArgumentHelp(
            "Client URLs of members, separated by commas.",
            discussion: "Default: $ETCDCTL_ENDPOINTS, or http://127.0.0.1:2379.",
            valueName: "urls"))
    var endpoints: String?
    @Option(
        name: [.long, .customShort("u")],
        help: ArgumentHelp(
            "A user, or USER:PASSWORD. Default: $ETCDCTL_USERNAME.", valueName: "user"))
    var user: String?
    @Option(
        help: ArgumentHelp("A file with that user's password.", valueName: "file"),
        completion: .file())
    var passwordFile: String?
    @Option(
        help: "Certificates that servers are trusted by. Default: $ETCDCTL_CA_FILE.",
        completion: .file())
    var caFile: String?
    @Option(help: "This client's certificate. Default: $ETCDCTL_CERT_FILE.", completion: .file())
    var certFile: String?
    @Option(help: "Its key. Default: $ETCDCTL_KEY_FILE.", completion: .file())
    var keyFile: String?
    @Option(
        help: ArgumentHelp(
            "How long each member may take to answer, such as 3 or 500ms. Default: 10 seconds.",
            valueName: "time"))
    var timeout: TimeLimit?
    @Option(
        help: ArgumentHelp(
            "The API, each with keys and users of its own: 2 or 3. Default: $KVCTL_API, or 2.",
            valueName: "version"))
    var api: APIVersion?
    @Option(name: [.long, .customShort("o")], help: "How to print: plain or json.")
    var output = OutputFormat.plain
    @Flag(help: "Print each request as a line for curl on standard error, too.")
    var curl = false

    /// The text of these options in a usage line, where they would crowd out the command's own.
    static let usage = """
        [--endpoints <urls>] [--user <user>] [--password-file <file>] [--ca-file <ca-file>] \
        [--cert-file <cert-file>] [--key-file <key-file>] [--timeout <time>] \
        [--api <version>] [--output <output>] [--curl]
        """

    /// These options as a command line, without the user and the password.
    var words: [String] {
        let options = [
            ("endpoints", endpoints), ("ca-file", caFile), ("cert-file", certFile),
            ("key-file", keyFile), ("timeout", timeout?.text), ("output", output.rawValue),
            ("api", api?.rawValue),
        ]
        return options.compactMap { name, value in value.map { "--\(name)=\($0)" } }
            + (curl ? ["--curl"] : [])
    }

    var isV3: Bool { (api?.rawValue ?? Environment.value(of: "KVCTL_API")) == "3" }

    /// Whether the user has chosen an API, and so knows that there are two.
    var isAPIGiven: Bool { api != nil || Environment.value(of: "KVCTL_API") != nil }

    func validate() throws {
        guard api == nil, let text = Environment.value(of: "KVCTL_API"),
            APIVersion(rawValue: text) == nil
        else { return }
        throw ValidationError("KVCTL_API is \(text). Set it to 2 or 3.")
    }

    func keySpace() throws -> any KeySpace { isV3 ? try v3() : V2KeySpace(client: try client()) }

    func v3() throws -> V3KeySpace { V3KeySpace(try client().v3) }

    var otherKeySpace: OtherKeySpace? {
        OtherKeySpace(like: KVClient.Configuration(endpoints: endpointList, tls: tls), usesV3: isV3)
    }

    /// - Parameters:
    ///   - learnsMembers: true for long-running commands, which may outlive a member.
    ///   - answerTimeout: the command's default for `--timeout`.
    func client(learnsMembers: Bool = false, answerTimeout: Duration? = nil) throws -> KVClient {
        var configuration = KVClient.Configuration(endpoints: endpointList)
        configuration.learnsMembers = learnsMembers
        if let limit = timeout?.duration ?? answerTimeout { configuration.answerTimeout = limit }
        if let timeout { configuration.connectTimeout = timeout.duration }
        configuration.credentials = try credentials()
        configuration.tls = tls
        if curl {
            let line = CurlLine(
                tls: tls, user: configuration.credentials?.user,
                sockets: endpointList.compactMap(SocketEndpoint.init))
            configuration.observer = { Console.error(line.text($0)) }
        }
        do throws(KVClientError) { return try KVClient(configuration) } catch {
            throw CommandError.usage(error.description)
        }
    }

    /// Whether `credentials` would ask for a password.
    var asksForPassword: Bool { passwordFile == nil && userText?.contains(":") == false }

    private var userText: String? { user ?? Environment.value(of: "ETCDCTL_USERNAME") }

    func credentials() throws -> KVClient.Credentials? {
        // The file takes the place of a password in the variable.
        let name =
            passwordFile == nil
            ? userText : user ?? userText.map { String($0.prefix { $0 != ":" }) }
        return try Self.credentials(name, passwordFile: passwordFile)
    }

    private var endpointList: [String] {
        let text =
            endpoints ?? Environment.value(of: "ETCDCTL_ENDPOINTS") ?? Environment.value(
                of: "ETCDCTL_ENDPOINT")
            ?? Environment.value(of: "ETCDCTL_PEERS") ?? "http://127.0.0.1:2379"
        return Self.urls(text)
    }

    /// Splits a list of URLs. The scheme defaults to `http`.
    static func urls(_ text: String) -> [String] {
        text.split(separator: ",").map { $0.contains("://") ? String($0) : "http://\($0)" }
    }

    private var tls: TLSFiles {
        TLSFiles(
            trustedAuthorities: caFile ?? Environment.value(of: "ETCDCTL_CA_FILE"),
            certificate: certFile ?? Environment.value(of: "ETCDCTL_CERT_FILE"),
            key: keyFile ?? Environment.value(of: "ETCDCTL_KEY_FILE"))
    }

    /// Parses `USER` or `USER:PASSWORD`. Asks for the password if there is neither one nor a file.
    static func credentials(
        _ text: String?, passwordFile: String? = nil
    ) throws -> KVClient.Credentials? {
        let parts = (text ?? "").utf8
            .split(separator: UInt8(ascii: ":"), maxSplits: 1, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        if let passwordFile {
            guard let text, parts.count == 1 else {
                throw CommandError.usage("a password file needs a user's name without a password")
            }
            do {
                return KVClient.Credentials(
                    user: text, password: try Password.read(from: passwordFile))
            } catch {
                throw CommandError("\(passwordFile): \(error)")
            }
        }
        guard let text else { return nil }
        // `user add` and `mirror` can ask for two passwords.
        let password = parts.count > 1 ? parts[1] : Password.askQuietly("(\(text)) Password: ")
        return KVClient.Credentials(user: parts[0], password: password)
    }
}

enum APIVersion: String, ExpressibleByArgument, CaseIterable {
    case v2 = "2"
    case v3 = "3"
}

enum OutputFormat: String, ExpressibleByArgument, CaseIterable { case plain, json }

/// A positive duration, in seconds or with a unit.
struct TimeLimit: ExpressibleByArgument {
    let text: String
    let duration: Duration

    init?(argument: String) {
        guard let duration = GoValue.duration(argument) ?? GoValue.duration(argument + "s"),
            duration > .zero
        else { return nil }
        (text, self.duration) = (argument, duration)
    }
}

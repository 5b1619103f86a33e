import ArgumentParser
import KVClient
import TextFormats

/// The options that select the cluster and the output format.
///
/// Commands declare them directly, because a debug build of the parser checks a group four times as
/// often for each group around it. The tests start kvctl hundreds of times.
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
        help: ArgumentHelp(
            "CA certificates for verifying servers. Also --cacert.",
            discussion: "Default: $ETCDCTL_CA_FILE, or $ETCDCTL_CACERT."),
        completion: .file())
    var caFile: String?
    @Option(
        help: ArgumentHelp(
            "This client's certificate. Also --cert.",
            discussion: "Default: $ETCDCTL_CERT_FILE, or $ETCDCTL_CERT."), completion: .file())
    var certFile: String?
    @Option(
        help: ArgumentHelp(
            "Its key. Also --key.", discussion: "Default: $ETCDCTL_KEY_FILE, or $ETCDCTL_KEY."),
        completion: .file())
    var keyFile: String?
    @OptionGroup var etcdctl3: Etcdctl3Certificates
    @Option(
        help: ArgumentHelp(
            "How long each member may take to respond, such as 3 or 500ms. Default: 10 seconds.",
            valueName: "time"))
    var timeout: TimeLimit?
    @Option(
        help: ArgumentHelp(
            "The API version: 2 or 3. Each has its own keys and users.",
            discussion: "Default: $KVCTL_API, or 3 if v3 has data and v2 has no keys, otherwise 2.",
            valueName: "version"), completion: .list(APIVersion.allCases.map(\.rawValue)),
        transform: { text in
            if let version = APIVersion(rawValue: text) { return version }
            throw ValidationError("Give 2 or 3.")
        })
    var api: APIVersion?
    @Option(name: [.long, .customShort("o")], help: "The output format: plain or json.")
    var output = OutputFormat.plain
    @Flag(help: "Also print each request as a curl command on standard error.")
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
            + etcdctl3.words + (curl ? ["--curl"] : [])
    }

    /// The options by which a printed command gets the same access. They have no password.
    var accessWords: [String] {
        let tls = anonymous.tls
        let name = (passwordFile == nil ? user : userText).map { String($0.prefix { $0 != ":" }) }
        let options: [(String, String?)] = [
            ("--ca-file", tls.trustedAuthorities), ("--cert-file", tls.certificate),
            ("--key-file", tls.key), ("--user", name), ("--password-file", passwordFile),
            ("--timeout", timeout?.text),
        ]
        let words: [String] = options.flatMap { option, value in value.map { [option, $0] } ?? [] }
        return words + (tls.acceptsAnyServer ? ["--insecure-skip-tls-verify"] : [])
    }

    /// nil if neither an option nor a variable names endpoints.
    var givenEndpoints: String? {
        endpoints
            ?? ["ETCDCTL_ENDPOINTS", "ETCDCTL_ENDPOINT", "ETCDCTL_PEERS"]
            .compactMap(Environment.value).first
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
        OtherKeySpace(like: anonymous, usesV3: isV3)
    }

    /// The endpoints, certificates and time limits, without a user.
    var anonymous: KVClient.Configuration {
        let text = givenEndpoints ?? "http://127.0.0.1:2379"
        let (files, isOfEtcdctl3) = etcdctl3.filling(
            TLSFiles(trustedAuthorities: caFile, certificate: certFile, key: keyFile),
            mayUseTLS: Self.urls(text, scheme: "https").contains {
                $0.hasPrefix("https") || $0.hasPrefix("unixs")
            })
        // With certificates, etcdctl 3 uses TLS for an endpoint without a scheme.
        var configuration = KVClient.Configuration(
            endpoints: Self.urls(text, scheme: isOfEtcdctl3 ? "https" : "http"), tls: files)
        configuration.learnsMembers = false
        if let limit = timeout?.duration {
            (configuration.connectTimeout, configuration.answerTimeout) = (limit, limit)
        }
        return configuration
    }

    /// - Parameters:
    ///   - learnsMembers: true for long-running commands, which may outlive a member.
    ///   - answerTimeout: the command's default for `--timeout`.
    func client(learnsMembers: Bool = false, answerTimeout: Duration? = nil) throws -> KVClient {
        var configuration = anonymous
        configuration.learnsMembers = learnsMembers
        if timeout == nil, let answerTimeout { configuration.answerTimeout = answerTimeout }
        configuration.credentials = try credentials()
        if curl {
            let line = CurlLine(
                tls: configuration.tls, user: configuration.credentials?.user,
                sockets: configuration.endpoints.compactMap(SocketEndpoint.init))
            configuration.observer = { Console.error(line.text($0)) }
        }
        do throws(KVClientError) { return try KVClient(configuration) } catch {
            throw CommandError.usage(error.description)
        }
    }

    /// Whether `credentials` would ask for a password.
    var asksForPassword: Bool { passwordFile == nil && userText?.contains(":") == false }

    private var userText: String? {
        user ?? Environment.value(of: "ETCDCTL_USERNAME") ?? (isV3 ? Self.userOfEtcdctl3 : nil)
    }

    /// These options for members and backups, which v3's root may manage by either API.
    var forAdministration: ConnectionOptions {
        var options = self
        if userText == nil, passwordFile == nil { options.user = Self.userOfEtcdctl3 }
        return options
    }

    /// `USER:PASSWORD` from etcdctl 3's variables; nil unless they have both.
    private static var userOfEtcdctl3: String? {
        guard let user = Environment.value(of: "ETCDCTL_USER") else { return nil }
        if let password = Environment.value(of: "ETCDCTL_PASSWORD") { return "\(user):\(password)" }
        return user.contains(":") ? user : nil
    }

    func credentials() throws -> KVClient.Credentials? {
        // The file takes the place of a password in the variable.
        let name =
            passwordFile == nil
            ? userText : user ?? userText.map { String($0.prefix { $0 != ":" }) }
        return try Self.credentials(name, passwordFile: passwordFile)
    }

    /// Splits a list of URLs.
    ///
    /// - Parameter scheme: for those that have none.
    static func urls(_ text: String, scheme: String = "http") -> [String] {
        text.split(separator: ",").map { $0.contains("://") ? String($0) : "\(scheme)://\($0)" }
    }

    /// Parses `USER` or `USER:PASSWORD`. Asks for the password if there is neither one nor a file.
    static func credentials(
        _ text: String?, passwordFile: String? = nil
    ) throws -> KVClient.Credentials? {
        if let passwordFile {
            guard let text, !text.utf8.contains(UInt8(ascii: ":")) else {
                throw CommandError.usage("a password file needs a user name without a password")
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
        return KVClient.Credentials(parsing: text) { Password.askQuietly("(\(text)) Password: ") }
    }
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

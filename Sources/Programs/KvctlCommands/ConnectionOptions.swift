internal import ArgumentParser
internal import CommandSupport
internal import Glibc
internal import KVClient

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
        help: "Certificates that servers are trusted by. Default: $ETCDCTL_CA_FILE.",
        completion: .file())
    var caFile: String?
    @Option(help: "This client's certificate. Default: $ETCDCTL_CERT_FILE.", completion: .file())
    var certFile: String?
    @Option(help: "Its key. Default: $ETCDCTL_KEY_FILE.", completion: .file())
    var keyFile: String?
    @Option(name: [.long, .customShort("o")], help: "How to print: plain or json.")
    var output = OutputFormat.plain
    @Flag(help: "Print each request as a line for curl on standard error, too.")
    var curl = false

    /// The text of these options in a usage line, where they would crowd out the command's own.
    static let usage = """
        [--endpoints <urls>] [--user <user>] [--ca-file <ca-file>] [--cert-file <cert-file>] \
        [--key-file <key-file>] [--output <output>] [--curl]
        """

    /// - Parameter learnsMembers: true for long-running commands, which may outlive a member.
    func client(learnsMembers: Bool = false, answerTimeout: Duration? = nil) throws -> KVClient {
        var configuration = KVClient.Configuration(endpoints: endpointList)
        configuration.learnsMembers = learnsMembers
        if let answerTimeout { configuration.answerTimeout = answerTimeout }
        configuration.credentials = Self.credentials(user ?? Self.variable("ETCDCTL_USERNAME"))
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

    private var endpointList: [String] {
        let text =
            endpoints ?? Self.variable("ETCDCTL_ENDPOINTS") ?? Self.variable("ETCDCTL_ENDPOINT")
            ?? Self.variable("ETCDCTL_PEERS") ?? "http://127.0.0.1:2379"
        return Self.urls(text)
    }

    /// Splits a list of URLs. The scheme defaults to `http`.
    static func urls(_ text: String) -> [String] {
        text.split(separator: ",").map { $0.contains("://") ? String($0) : "http://\($0)" }
    }

    private var tls: TLSFiles {
        TLSFiles(
            trustedAuthorities: caFile ?? Self.variable("ETCDCTL_CA_FILE"),
            certificate: certFile ?? Self.variable("ETCDCTL_CERT_FILE"),
            key: keyFile ?? Self.variable("ETCDCTL_KEY_FILE"))
    }

    static func credentials(_ text: String?) -> KVClient.Credentials? {
        guard let text else { return nil }
        guard let colon = text.firstIndex(of: ":") else {
            // `user add` and `mirror` can ask for two passwords.
            return KVClient.Credentials(
                user: text, password: Password.askQuietly("(\(text)) Password: "))
        }
        return KVClient.Credentials(
            user: String(text[..<colon]), password: String(text[text.index(after: colon)...]))
    }

    private static func variable(_ name: String) -> String? {
        guard let value = getenv(name), value.pointee != 0 else { return nil }
        return String(cString: value)
    }
}

enum OutputFormat: String, ExpressibleByArgument, CaseIterable { case plain, json }

import KVClient
import V3Model

/// The flags and arguments of a command, and its way to the cluster.
struct Etcdctl3Context: Sendable {
    let flags: PosixFlags
    let output: Etcdctl3Output

    init(_ flags: PosixFlags) throws(Etcdctl3Error) {
        (self.flags, output) = (flags, try Etcdctl3Output(flags))
    }

    var arguments: [CommandWord] { flags.arguments }

    /// Returns the cluster that the flags name. May ask for the password.
    func cluster() throws -> Etcdctl3Cluster { try Etcdctl3Cluster(flags) }

    /// Reads a hexadecimal ID.
    static func id<ID: FixedWidthInteger>(_ text: String, of kind: String) throws(Etcdctl3Error)
        -> ID
    {
        if let id = ID(text, radix: 16) { return id }
        throw .usage("bad \(kind) ID \"\(text)\", expecting ID in Hex")
    }
}

/// Members, and the settings for calling them.
struct Etcdctl3Cluster: Sendable {
    /// As the user has written them.
    let endpoints: [String]
    let client: KVClient.V3
    private let flags: PosixFlags
    private let credentials: KVClient.Credentials?

    /// - Parameter pauseMax: the longest silence of a member; nil for `--command-timeout`.
    init(_ flags: PosixFlags, pauseMax: Duration? = nil) throws {
        try self.init(try Self.endpoints(flags), flags, Self.credentials(flags), pauseMax: pauseMax)
    }

    init(withoutUser flags: PosixFlags) throws {
        try self.init(try Self.endpoints(flags), flags, nil)
    }

    private init(
        _ endpoints: [String], _ flags: PosixFlags, _ credentials: KVClient.Credentials?,
        pauseMax: Duration? = nil
    )
        throws
    {
        (self.endpoints, self.flags, self.credentials) = (endpoints, flags, credentials)
        let tls = try Self.tls(flags)
        let isSecure =
            tls.trustedAuthorities != nil || tls.certificate != nil
            || !flags.bool("insecure-transport", default: true)
        let urls = endpoints.map { Self.url(of: $0, isSecure: isSecure) }
        var configuration = KVClient.Configuration(
            endpoints: urls, credentials: credentials, tls: tls)
        configuration.learnsMembers = false
        configuration.v3Token = flags.text("auth-jwt-token")
        configuration.connectTimeout = flags.duration("dial-timeout")
        configuration.answerTimeout = pauseMax ?? flags.duration("command-timeout")
        if flags.bool("debug") {
            configuration.observer = { Console.error("\($0.method) \($0.url)") }
        }
        do { client = try KVClient(configuration).v3 } catch {
            throw Etcdctl3Error.usage("\(error)")
        }
    }

    // MARK: - Calls

    func read<Response: WireMessage>(_ path: String, _ request: some WireMessage) async throws
        -> Response
    {
        try await limited(request) { try await client.read(path, request) }
    }

    func write<Response: WireMessage>(_ path: String, _ request: some WireMessage) async throws
        -> Response
    {
        try await limited(request) { try await client.write(path, request) }
    }

    private func limited<Response: WireMessage>(
        _ request: some WireMessage, _ call: () async throws -> Response
    ) async throws -> Response {
        try checkSize(of: request, "max-request-bytes", "trying to send")
        let response = try await patiently(call)
        if !flags.bool("stream") { try checkSize(of: response, "max-recv-bytes", "grpc: received") }
        return response
    }

    /// Measures the message as gRPC would carry it, and fails in the words of etcdctl.
    private func checkSize(of message: some WireMessage, _ flag: String, _ verb: String) throws {
        let limit = flags.integer(flag)
        guard limit > 0, case let size = message.encoded().count, size > limit else { return }
        throw Etcdctl3Error(
            "rpc error: code = ResourceExhausted desc = \(verb) message larger than max "
                + "(\(size) vs. \(limit)). Raise --\(flag).")
    }

    /// Repeats `call` while no member can serve it, so that a script may run right after a server's
    /// start.
    func patiently<Value>(_ call: () async throws -> Value) async throws -> Value {
        let deadline = ContinuousClock.now + flags.duration("command-timeout")
        while true {
            do { return try await call() } catch V3ClientError.unreachable
                where ContinuousClock.now < deadline
            {
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }

    /// Returns each endpoint by itself. With `--cluster` they are the client URLs of all members.
    func each() async throws -> [Etcdctl3Cluster] {
        var endpoints = endpoints
        if flags.bool("cluster") {
            let list: MemberListResponse = try await read(
                "cluster/member/list", MemberListRequest())
            // Only the user may name a unix socket.
            endpoints = list.members.flatMap(\.clientURLs).filter {
                $0.hasPrefix("http") || self.endpoints.contains($0)
            }
            if endpoints.isEmpty { throw Etcdctl3Error("no member has a client URL for HTTP") }
        }
        return try endpoints.map { try Etcdctl3Cluster([$0], flags, credentials) }
    }

    // MARK: - Settings

    private static func endpoints(_ flags: PosixFlags) throws -> [String] {
        let domain = flags.text("discovery-srv")
        guard !domain.isEmpty else { return flags.list("endpoints") }
        return try ServiceRecords.clientURLs(of: domain, suffix: flags.text("discovery-srv-name"))
            .filter { flags.bool("insecure-discovery", default: true) || $0.hasPrefix("https") }
    }

    /// etcdctl also takes `HOST:PORT`, `unix:PATH` and `unixs:PATH`.
    private static func url(of endpoint: String, isSecure: Bool) -> String {
        guard !endpoint.contains("://") else { return endpoint }
        let parts = endpoint.split(separator: ":", maxSplits: 1)
        if parts.count == 2, ["unix", "unixs"].contains(parts[0]), UInt16(parts[1]) == nil {
            return parts.joined(separator: "://")
        }
        return (isSecure ? "https://" : "http://") + endpoint
    }

    private static func tls(_ flags: PosixFlags) throws(Etcdctl3Error) -> TLSFiles {
        func path(_ name: String) throws(Etcdctl3Error) -> String? {
            guard flags.isSet(name) else { return nil }
            if flags.text(name).isEmpty {
                throw .usage("empty string is passed to --\(name) option")
            }
            return flags.text(name)
        }
        var files = TLSFiles(
            trustedAuthorities: try path("cacert"), certificate: try path("cert"),
            key: try path("key"))
        files.acceptsAnyServer = flags.bool("insecure-skip-tls-verify")
        return files
    }

    private static func credentials(_ flags: PosixFlags) -> KVClient.Credentials? {
        let (user, password) = (flags.text("user"), flags.text("password"))
        guard !user.isEmpty, flags.text("auth-jwt-token").isEmpty else { return nil }
        guard password.isEmpty else { return KVClient.Credentials(user: user, password: password) }
        return KVClient.Credentials(parsing: user) { Password.askQuietly("Password: ") }
    }
}

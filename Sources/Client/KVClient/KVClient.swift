internal import Foundation

/// A client of kvd and etcd. Its own calls use the v2 API, and those of ``v3`` the v3 API.
///
/// The client fails over to the next member when one does not answer. It is safe to use from
/// concurrent tasks. It closes its connections when it is deinitialized.
public final class KVClient: Sendable {
    public let configuration: Configuration
    let transport: HTTPTransport
    let members: EndpointSelector
    let v3Token = V3Token()

    /// Creates a client, which connects on its first request.
    ///
    /// Throws ``KVClientError/configuration(_:)`` if an endpoint is not a valid URL or a
    /// certificate cannot be read.
    public init(_ configuration: Configuration = Configuration()) throws(KVClientError) {
        self.configuration = configuration
        members = try EndpointSelector(configuration.endpoints)
        do throws(TransportError) {
            transport = try HTTPTransport(
                tls: configuration.tls, connectTimeout: configuration.connectTimeout,
                sockets: configuration.endpoints.compactMap(SocketEndpoint.init),
                observer: configuration.observer)
        } catch {
            throw .configuration(error.description)
        }
    }

    /// Creates a client with default settings for endpoints such as `["http://10.0.0.1:2379"]`.
    public convenience init(endpoints: [String]) throws(KVClientError) {
        try self.init(Configuration(endpoints: endpoints))
    }

    /// The client URLs in use: the configured ones and those that the cluster advertises.
    public var endpoints: [String] { members.all }

    /// Returns the endpoints in the order in which a request tries them.
    func candidates(or only: String? = nil) async -> [String] {
        await transport.resolvedFirst(only.map { [$0] } ?? members.inOrder)
    }
}

extension KVClient {
    public struct Configuration: Sendable {
        /// Client URLs of members. One is enough, because the cluster advertises the others.
        ///
        /// `unix:///PATH` names a unix socket, and `unixs:///PATH` one with TLS. Sockets that only
        /// the cluster names are not used.
        public var endpoints: [String]
        /// The user to authenticate as if the cluster has auth enabled.
        public var credentials: Credentials?
        /// The certificates and key for `https` endpoints.
        public var tls = TLSFiles()
        /// How long one member may take to accept a connection.
        public var connectTimeout = Duration.seconds(2)
        /// How long one member may take to begin its response, and may pause in it. A member
        /// that has lost its leader answers after 7 s. A watch waits for events as long as its
        /// member answers, which it checks after three times this duration.
        public var answerTimeout = Duration.seconds(10)
        /// Whether to ask the cluster for its members, at the first request and once a minute.
        ///
        /// Turn it off if the client cannot reach the advertised client URLs.
        public var learnsMembers = true
        /// Called with each request before it is sent.
        package var observer: HTTPTransport.Observer?
        /// Where the server has the v3 API as JSON.
        package var v3Path = "/v3/"
        /// A token for the v3 API, which is sent if there are no credentials.
        package var v3Token = ""

        public init(
            endpoints: [String] = ["http://127.0.0.1:2379"], credentials: Credentials? = nil,
            tls: TLSFiles = TLSFiles()
        ) {
            (self.endpoints, self.credentials, self.tls) = (endpoints, credentials, tls)
        }
    }

    /// A user name and its password.
    public struct Credentials: Sendable, Hashable {
        public var user: String
        public var password: String

        public init(user: String, password: String) {
            (self.user, self.password) = (user, password)
        }

        /// The header by which the v2 API takes them.
        package var basicHeader: (name: String, value: String) {
            ("Authorization", "Basic " + Data("\(user):\(password)".utf8).base64EncodedString())
        }
    }
}

enum JSON {
    /// Nil if `bytes` are not a `Value`.
    static func decode<Value: Decodable>(_: Value.Type, _ bytes: [UInt8]) -> Value? {
        try? JSONDecoder().decode(Value.self, from: Data(bytes))
    }
}

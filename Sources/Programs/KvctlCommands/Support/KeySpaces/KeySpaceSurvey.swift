import KVClient
internal import V3Model

/// What one member shows of its two key spaces to a caller without a password.
///
/// It sends no password, because each API has users of its own. Its reads of keys need no quorum,
/// and it writes nothing.
struct KeySpaceSurvey: Sendable {
    enum Content: Sendable {
        /// The member does not serve this API to this client.
        case off
        case empty
        /// It has data that needs no password.
        case open
        /// It hides whether it has keys, usually because its auth is on.
        case protected

        var hasData: Bool { self == .open || self == .protected }
    }

    /// v3 has data from its first write on, because its history outlives a deletion.
    let v3: Content
    let servesV2: Bool
    let hasV2Auth: Bool
    private let client: KVClient
    private let endpoint: String

    /// gRPC's code for an API that is switched off.
    private static let unimplemented = 12

    /// Returns the survey of the endpoint that answers first. Throws if none does.
    static func first(like given: KVClient.Configuration) async throws(KVClientError)
        -> KeySpaceSurvey
    {
        var configuration = given
        (configuration.credentials, configuration.observer) = (nil, nil)
        configuration.v3Token = ""
        configuration.learnsMembers = false
        let client = try KVClient(configuration)
        return try await withTaskGroup(of: Result<Self, KVClientError>.self) { group in
            for endpoint in client.endpoints { group.addTask { await ask(endpoint, client) } }
            defer { group.cancelAll() }
            var failures: [EndpointFailure] = []
            for await result in group {
                guard case .failure(.unreachable(let more)) = result else { return result }
                failures += more
            }
            return Result.failure(.unreachable(failures.sorted { $0.endpoint < $1.endpoint }))
        }.get()
    }

    private static func ask(_ endpoint: String, _ client: KVClient) async
        -> Result<Self, KVClientError>
    {
        async let read = revision(at: endpoint, client)
        let auth: HTTPAnswer
        do throws(TransportError) {
            auth = try await client.ask(endpoint, "/v2/auth/enable")
        } catch {
            return .failure(.unreachable([EndpointFailure(endpoint, error.description)]))
        }
        // A port for TLS answers plain HTTP in this way.
        guard auth.status != 400 else {
            let text = String(decoding: auth.body.prefix(200).prefix { $0 >= 0x20 }, as: UTF8.self)
            return .failure(.unreachable([EndpointFailure(endpoint, "HTTP status 400 \(text)")]))
        }
        let hasV2Auth = auth.status == 200 && auth.body.contains("true".utf8)
        var outcome = await read
        var servesReads = false
        if case .failure(.unreachable) = outcome, auth.status != 404 {
            servesReads = (try? await client.ask(endpoint, "/v2/keys/_kvctl"))?.status ?? 500 < 500
            // The member may have caught up only now.
            if servesReads { outcome = await revision(at: endpoint, client) }
        }
        let v3: Content
        switch outcome {
        case .success(let revision): v3 = revision > 1 ? .open : .empty
        case .failure(.refused(.userNameEmpty)): v3 = .protected
        case .failure(.refused(.permissionDenied)):
            // v2's auth closes a v3 that was never used. Otherwise v3's auth has refused the name
            // in the client's certificate.
            let isUnused =
                hasV2Auth ? (try? await client.v3.status(of: endpoint))?.revision == 1 : false
            v3 = isUnused ? .empty : .protected
        case .failure(.unreachable(let failures)):
            // A member that serves no reads yet may have v3 data. A proxy for v2 refuses the POST.
            guard servesReads else { return .failure(.unreachable(failures)) }
            v3 = .off
        case .failure(.refused(let status)): v3 = status.code == unimplemented ? .off : .protected
        // An etcd with auth refuses a certificate's name at its gateway.
        case .failure(let error): v3 = error.description.contains("CommonName") ? .protected : .off
        }
        return .success(
            Self(
                v3: v3, servesV2: auth.status != 404, hasV2Auth: hasV2Auth, client: client,
                endpoint: endpoint))
    }

    private static func revision(at endpoint: String, _ client: KVClient) async
        -> Result<Int64, V3ClientError>
    {
        let request = RangeRequest(key: [0], serializable: true, countOnly: true)
        do throws(V3ClientError) {
            let range: RangeResponse = try await client.v3.read("kv/range", request, at: endpoint)
            return .success(range.header.revision)
        } catch {
            return .failure(error)
        }
    }

    /// - Parameter key: counts too if it lies below a hidden name, which no listing shows.
    func v2(including key: String = "") async -> Content {
        guard servesV2 else { return .off }
        let root = await look(at: "") { !$0.children.isEmpty }
        guard root == .empty, let name = key.split(separator: "/").first, name.hasPrefix("_") else {
            return root
        }
        return await look(at: PercentEncoding.path(name.utf8)) { _ in true }
    }

    /// Whether v2 is served, and neither API's auth closes it.
    func isV2Readable() async -> Bool {
        guard servesV2 else { return false }
        return (try? await client.ask(endpoint, "/v2/keys/_kvctl"))?.status != 401
    }

    /// A member that does not tell may have keys.
    private func look(at path: String, isData: (KVClient.Node) -> Bool) async -> Content {
        guard let answer = try? await client.ask(endpoint, "/v2/keys/\(path)?limit=1") else {
            return .protected
        }
        switch answer.status {
        case 200: return KeysAnswer(answer).map { isData($0.node) } == false ? .empty : .open
        case 404: return .empty
        // v3's auth closes a v2 that was never used.
        case 401 where !hasV2Auth: return .empty
        default: return .protected
        }
    }

    /// Whether v3 has a user or a role, as far as it tells.
    func hasV3Users() async -> Bool {
        let users: AuthUserListResponse? = try? await client.v3.read(
            "auth/user/list", EmptyMessage(), at: endpoint)
        guard let users else { return false }
        guard users.users.isEmpty else { return true }
        return (try? await client.v3.listRoles())?.isEmpty == false
    }

    /// Whether v2 has a user, as far as it tells.
    func hasV2Users() async -> Bool {
        guard servesV2, !hasV2Auth else { return hasV2Auth }
        return (try? await client.listUsers())?.isEmpty == false
    }

    /// Whether this API has keys, and its auth is off.
    func isUnprotected(_ api: APIVersion) async -> Bool {
        // `kvctl lock` leaves this hidden directory, after which v3's auth does not close v2.
        guard api == .v3 else { return hasV2Auth ? false : await v2(including: "_locks") == .open }
        guard v3 == .off else { return v3 == .open }
        // A kvd without the JSON gateway still serves gRPC.
        guard let figures = try? await client.status(of: endpoint).v3 else { return false }
        return figures.revision > 1 && !figures.auth
    }
}

extension KVClient {
    /// The versions that `/version` reports.
    public struct Version: Equatable, Sendable, Decodable {
        /// The version of etcd whose API the member serves.
        public let server: String
        /// The cluster's version, which is the lowest version of any member.
        public let cluster: String

        private enum CodingKeys: String, CodingKey {
            case server = "etcdserver"
            case cluster = "etcdcluster"
        }
    }

    /// The status of one kvd member and its view of the cluster.
    public struct Status: Equatable, Sendable, Decodable {
        public let member: String
        public let name: String
        /// Empty if the member knows no leader.
        public let leader: String
        public let term: UInt64
        public let raftIndex: UInt64
        public let storeIndex: UInt64
        /// The last entry of the log, committed or not; nil for a kvd that does not report it.
        package let logTerm: UInt64?
        package let logIndex: UInt64?
        /// Empty if the member reports no problems.
        public let problems: [Problem]
        /// nil for a kvd that does not report them.
        public let v3: V3Figures?
        /// nil for a kvd that does not report it.
        public let memory: Memory?
        /// The processor time since the member's start; nil for a kvd that does not report it.
        public let cpuSeconds: Double?
        /// nil unless the cluster applies its log by the rules of etcd 3.
        public let sharedLog: SharedLog?
        /// The cluster's id, from a header of the response.
        package var cluster: String?
        /// nil for a kvd that does not report it.
        package let history: History?

        package struct History: Equatable, Sendable, Decodable, CustomStringConvertible {
            /// nil until a leader has named it.
            package let name: String?
            package let origin: String
            package let forkIndex: UInt64?
            package var parent: String?
            package var forkRevision: UInt64?

            package init(name: String?, origin: String, forkIndex: UInt64?) {
                (self.name, self.origin, self.forkIndex) = (name, origin, forkIndex)
            }

            /// A member that joins, or has just been upgraded, has yet to learn its history.
            private var isKnown: Bool { name != nil || origin != "inherited" }

            /// Whether the two are certainly different histories.
            package func differs(from other: History) -> Bool {
                if name != nil, other.name != nil { return name != other.name }
                return isKnown && other.isKnown && beginning != other.beginning
            }

            private var beginning: String {
                guard let forkIndex, forkIndex > 0 else { return origin }
                return "\(origin) at index \(forkIndex)"
            }

            package var description: String {
                "\(name.map { "history \($0)" } ?? "an unnamed history") (\(beginning))"
            }
        }

        /// The state of a member that shares its log with etcd 3.
        public struct SharedLog: Equatable, Sendable, Codable {
            /// The release whose rules apply; nil while the members wait to hear each other.
            public let etcd: String?
            /// The last comparison: `pending`, `equal`, `unclear`, or `differs` during a repair.
            public let check: String
            /// The revision of that comparison.
            public let revision: Int64
            /// The IDs of the members whose keys differ.
            public let differing: [String]
            /// The reason for the last repair since the member's start.
            public let lastDifference: String?
            /// Why the member cannot read the etcds' metrics or roles.
            public let accessFailure: String?
        }

        /// The state of the v3 key space.
        public struct V3Figures: Equatable, Sendable, Decodable {
            public let revision: Int64
            public let keys: Int
            /// The size of keys, history and leases, which the quota limits.
            public let sizeBytes: Int
            /// nil if there is no quota.
            public let quotaBytes: Int?
            /// Whether v3's auth is on.
            public let auth: Bool
            /// The reason why the cluster cannot take its first v3 write; nil if there is none.
            public let refusal: String?
        }

        public struct Memory: Equatable, Sendable, Decodable {
            public let usedBytes: Int
            /// nil if the member has no limit.
            public let limitBytes: Int?
        }

        public struct Problem: Equatable, Sendable, Codable {
            public let name: String
            public let since: String
            public let problem: String
            /// Advice on how to fix the problem.
            public let help: String
        }
    }

    public func version() async throws(KVClientError) -> Version {
        try await decoded(Version.self, APIRequest(path: "/version"))
    }

    /// Returns whether a member serves requests and knows a leader.
    ///
    /// - Parameter endpoint: the member's client URL. If nil, checks whether any member is healthy.
    public func isHealthy(_ endpoint: String? = nil) async -> Bool {
        for url in await candidates(or: endpoint) {
            if let answer = try? await ask(url, "/health"), answer.status == 200 { return true }
        }
        return false
    }

    /// Returns the status of a kvd member. Throws ``KVClientError/notEtcd(_:)`` if the member is an
    /// etcd, which has no status route.
    ///
    /// - Parameter endpoint: the member's client URL.
    public func status(of endpoint: String) async throws(KVClientError) -> Status {
        let answer: HTTPAnswer
        do throws(TransportError) { answer = try await ask(endpoint, "/v2/status") } catch {
            if error.kind == .cancelled { throw .cancelled }
            throw .unreachable([EndpointFailure(endpoint, error.description)])
        }
        guard var status = JSON.decode(Status.self, answer.body) else {
            throw .notEtcd(EndpointFailure(endpoint, "it has no /v2/status, so it is not kvd"))
        }
        status.cluster = answer.headers["X-Etcd-Cluster-Id"]
        return status
    }

    /// Returns a check for `HTTPStream`: whether a member that sends no events still answers.
    func livenessCheck(of endpoint: String) -> @Sendable () async -> Bool {
        { [self] in
            if (try? await ask(endpoint, "/version")) != nil { return true }
            if !Task.isCancelled { members.avoid(endpoint) }
            return false
        }
    }

    /// Sends a GET to one member, without failover.
    package func ask(
        _ endpoint: String, _ path: String
    ) async throws(TransportError) -> HTTPAnswer {
        try await transport.send(
            HTTPRequest("GET", endpoint + path), headerTimeout: configuration.answerTimeout)
    }
}

extension KVClient {
    /// Streams a large response from `only`, or from the first member that provides it.
    package func download(_ path: String, from only: String? = nil) async throws(KVClientError)
        -> HTTPStream
    {
        let endpoints = if let only { [only] } else { await candidates() }
        var failures: [EndpointFailure] = []
        for endpoint in endpoints {
            let answer: HTTPAnswer
            do throws(TransportError) {
                let stream = try await transport.open(
                    APIRequest(path: path).http(endpoint, configuration.credentials),
                    headerTimeout: configuration.answerTimeout)
                if stream.status == 200 { return stream }
                answer = try await stream.answer(within: configuration.answerTimeout)
            } catch {
                if error.kind == .cancelled { throw .cancelled }
                failures.append(EndpointFailure(endpoint, error.description))
                continue
            }
            guard answer.status >= 500 else { throw refusal(answer) }
            failures.append(EndpointFailure(endpoint, Self.problem(answer)))
        }
        throw .unreachable(failures)
    }
}

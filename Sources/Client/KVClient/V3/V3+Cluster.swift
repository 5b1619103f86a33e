internal import V3Model

extension KVClient.V3 {
    /// A member of the cluster.
    public struct Member: Equatable, Sendable {
        /// Tools show it in hexadecimal.
        public let id: UInt64
        /// Empty as long as the member has not started.
        public let name: String
        public let peerURLs: [String]
        public let clientURLs: [String]
        /// Whether it follows the log without a vote.
        public let isLearner: Bool

        init(_ member: MemberInfo) {
            (id, name, isLearner) = (member.id, member.name, member.isLearner)
            (peerURLs, clientURLs) = (member.peerURLs, member.clientURLs)
        }
    }

    /// The state of one member, as it reports it.
    public struct Status: Equatable, Sendable {
        public let member: UInt64
        /// nil if the member knows of no leader.
        public let leader: UInt64?
        /// The version of etcd that the member is, or stands for.
        public let version: String
        public let revision: Int64
        public let raftTerm: UInt64
        public let raftIndex: UInt64
        /// The bytes that count against the quota.
        public let size: Int
        /// The limit of `size`; nil if there is none, or if the member does not report it.
        public let quota: Int?
        /// Alarms and other problems, as text.
        public let errors: [String]
        /// Whether it follows the log without a vote.
        public let isLearner: Bool
    }

    public func listMembers() async throws(V3ClientError) -> [Member] {
        let list: MemberListResponse = try await read("cluster/member/list", MemberListRequest())
        return list.members.map(Member.init)
    }

    /// Announces a member, which has to be started afterwards.
    public func addMember(peerURLs: [String], isLearner: Bool = false) async throws(V3ClientError)
        -> Member
    {
        let request = MemberAddRequest(peerURLs: peerURLs, isLearner: isLearner)
        return Member((try await write("cluster/member/add", request) as MemberAddResponse).member)
    }

    /// Gives a learner its vote.
    public func promoteMember(id: UInt64) async throws(V3ClientError) {
        try await change("cluster/member/promote", MemberPromoteRequest(id: id))
    }

    public func updateMember(id: UInt64, peerURLs: [String]) async throws(V3ClientError) {
        try await change("cluster/member/update", MemberUpdateRequest(id: id, peerURLs: peerURLs))
    }

    public func removeMember(id: UInt64) async throws(V3ClientError) {
        try await change("cluster/member/remove", MemberRemoveRequest(id: id))
    }

    /// Ends the sharing of the log with etcd 3, for good. All members must be kvd. It changes
    /// nothing in a cluster that does not share its log.
    ///
    /// - Parameter endpoint: the client URL of a kvd; nil for any member.
    public func adopt(at endpoint: String? = nil) async throws(V3ClientError) {
        let _: HeaderResponse = try await write("kvd/adopt", EmptyMessage(), at: endpoint)
    }

    /// - Parameter endpoint: one of ``KVClient/endpoints``; nil for any member.
    public func status(of endpoint: String? = nil) async throws(V3ClientError) -> Status {
        let status: StatusResponse = try await read(
            "maintenance/status", EmptyMessage(), at: endpoint)
        return Status(
            member: status.header.memberID, leader: status.leader == 0 ? nil : status.leader,
            version: status.version, revision: status.header.revision, raftTerm: status.raftTerm,
            raftIndex: status.raftIndex, size: Int(status.dbSize),
            quota: status.dbSizeQuota > 0 ? Int(status.dbSizeQuota) : nil, errors: status.errors,
            isLearner: status.isLearner)
    }

    /// Returns the bytes of a snapshot file of etcd's format, piece by piece. The file is whole
    /// only if the sequence ends without an error.
    public func snapshot() -> Snapshot { Snapshot(client: self) }

    public struct Snapshot: AsyncSequence, Sendable {
        public typealias Element = [UInt8]
        public typealias Failure = V3ClientError

        let client: KVClient.V3

        public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(client: client) }

        public struct AsyncIterator: AsyncIteratorProtocol {
            public typealias Failure = V3ClientError

            let client: KVClient.V3
            var lines: V3Lines<SnapshotResponse>?

            public mutating func next() async throws(V3ClientError) -> [UInt8]? {
                if let lines { return try await lines.next()?.blob }
                lines = try await client.perform(V3Call("maintenance/snapshot", EmptyMessage())) {
                    V3Lines($0)
                }
                return try await lines?.first().blob
            }
        }
    }
}

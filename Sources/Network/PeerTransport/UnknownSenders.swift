internal import Addresses
internal import Cluster
internal import Logging
internal import LogOutput
internal import NIOCore
internal import RaftModel

/// Senders that this member's log does not name as members.
///
/// Any process that reaches the peer port can claim an id, and one false message of a high term
/// would make a member leave its leader. So messages are accepted from members only. A member that
/// is behind may not know the newest members, though, and one of those may lead. When an unknown
/// sender calls, this member asks the members it knows. If one of them confirms the sender, its
/// next message is accepted. A joining member, which knows none yet, accepts all messages.
final class UnknownSenders {
    /// Members that another member has confirmed, and that are not in this one's log yet.
    private var confirmed: Set<MemberID> = []
    private var lastLookup: NIODeadline?

    static let confirmedMax = 64
    static let pause = TimeAmount.seconds(1)

    func isConfirmed(_ id: MemberID) -> Bool { confirmed.contains(id) }

    func confirm(_ id: MemberID) {
        if confirmed.count == Self.confirmedMax { confirmed.removeAll() }
        confirmed.insert(id)
    }

    /// This member's log names them now.
    func joined(_ members: [MemberID]) { confirmed.subtract(members) }

    /// Whether to ask about a sender now. Limits the rate of questions.
    func mayAsk(now: NIODeadline) -> Bool {
        if let lastLookup, now - lastLookup < Self.pause { return false }
        lastLookup = now
        return true
    }
}

extension PeerTransport {
    /// Whether to accept messages from `sender`, which is not a removed member.
    func acceptsPosts(from sender: MemberID) -> Bool {
        self[member: sender] != nil || unknownSenders.isConfirmed(sender) || knowsNoMember
    }

    /// A message was refused because its sender is unknown. Asks the known members about it.
    func refused(_ message: Message) {
        let sender = message.from
        // Sender and term are metadata, so that made-up ones are logged as repetitions of one line.
        logger.warning(
            "refused a message of \(message.kind): its sender is not a known member",
            metadata: ["sender": "\(sender)", "term": "\(message.term)"])
        guard sender != configuration.member, unknownSenders.mayAsk(now: .now()) else { return }
        let candidates = memberURLs + configuration.configuredMemberURLs.map { [$0] }
        let answers = candidates.map { urls in
            client.fetchMembers(from: urls, timeout: .seconds(2)).assumeIsolated().map {
                [weak self] answer in
                self?.handleMembers(answer.members, of: answer.cluster, about: sender) ?? false
            }.nonisolated()
        }
        EventLoopFuture.whenAllComplete(answers, on: eventLoop).assumeIsolated().whenSuccess {
            [weak self] results in
            let isAnswered = results.contains { (try? $0.get()) ?? false }
            if !isAnswered { self?.foundNoMember(at: candidates.flatMap { $0 }) }
        }
    }

    /// Takes another server's member list. Returns whether it belongs to this cluster.
    private func handleMembers(
        _ members: [Member], of cluster: ClusterID, about sender: MemberID
    ) -> Bool {
        guard cluster == configuration.cluster else { return false }
        guard members.contains(where: { $0.id == sender }), !unknownSenders.isConfirmed(sender)
        else { return true }
        logger.info("another member confirms that \(sender) is one: accepting its messages")
        unknownSenders.confirm(sender)
        return true
    }

    /// No URL answered as a member of this cluster. The sender is not asked, as its own answer
    /// proves nothing.
    private func foundNoMember(at urls: [EndpointURL]) {
        let list = Set(urls).sorted().map(\.description).joined(separator: ", ")
        logger.error(
            """
            cannot find out whether the sender of refused messages is a member: of the known URLs \
            (\(list.isEmpty ? "none" : list)) none answers as a member of cluster \
            \(configuration.cluster). If all members were replaced while this one was down, start \
            it again with the present members and itself in --initial-cluster. Or remove it \
            (DELETE /v2/members/\(configuration.member) at one of them), and add it again with an \
            empty data dir
            """)
    }
}

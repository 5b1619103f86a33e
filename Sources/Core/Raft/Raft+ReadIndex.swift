import RaftModel

/// Linearizable reads without a log entry (Ongaro's thesis, section 6.4).
///
/// If a quorum answers a leader after a read arrived, it was still the leader when the read
/// arrived. So its commit index at that time covers everything acknowledged before. Heartbeats
/// carry the number of the newest read round and their answers repeat it. An answer to a round also
/// answers all earlier ones.
///
/// A follower's request has its term, and leaves after the read has arrived. So it proves as much
/// as that follower's answer to a heartbeat. Of two or three voters, follower and leader are a
/// quorum, and the read needs no round:
///
///     follower ── readIndex, term ──▶ leader of that term
///              ◀── commit index ─────
extension Raft {
    public enum ReadAnswer: Equatable, Sendable {
        /// A `ReadState` with the context follows, unless a message gets lost. Ask again after a
        /// while.
        case asked
        case noLeader
        /// Some member is an etcd 2.x. Read through the log instead.
        case unsupported
    }

    /// Requests the index that a linearizable read has to wait for. The answer is a `ReadState`
    /// with this `context`. Use a new context for each request that is not a repetition.
    @discardableResult
    public mutating func readIndex(context: UInt64) -> ReadAnswer {
        guard features.readIndex else { return .unsupported }
        guard leader != .none else { return .noLeader }
        if role == .leader {
            reads.add(ReadRounds.Request(context: context, from: id))
        } else {
            var request = Message(
                .readIndex, to: leader, from: id, term: term, context: Self.bytes(of: context))
            request.confirmsLeader = true
            outbox.append(request)
        }
        return .asked
    }

    /// Whether a member knows read rounds and the requests of a recovery.
    ///
    /// Members can disagree on `features`: one may never have met a member that is down, or its
    /// damaged log may not list the others. They must still serve each other.
    func understandsReads(_ member: MemberID) -> Bool {
        features.readIndex || knownKvds.contains(member)
    }

    mutating func receiveReadIndex(_ message: Message) {
        guard let context = Self.number(from: message.context) else { return malformed(message) }
        guard role == .leader, understandsReads(message.from) else { return }
        if message.readPurpose == .state { return sendState(message) }
        if message.reject { forgetAcknowledgements(message) }
        let request = ReadRounds.Request(context: context, from: message.from)
        guard message.confirmsLeader, knowsAllCommitted, members.isQuorum(id, and: message.from),
            let i = members.position(of: message.from)
        else { return reads.add(request) }
        var response = response(to: request, index: commitIndex)
        // The read needs the commit index, and the append that carries it may be late or lost.
        response.matchedCommit = members.all[i].matchedCommit(commitIndex)
        outbox.append(response)
    }

    /// Until the leader commits an entry of its own term, its commit index may lack entries that
    /// earlier leaders committed.
    private var knowsAllCommitted: Bool { commitIndex >= termStartIndex }

    mutating func receiveReadIndexResponse(_ message: Message) {
        guard let context = Self.number(from: message.context) else { return malformed(message) }
        guard message.from == leader, !learnGoal(message.index, context: context) else { return }
        learnCommit(message.matchedCommit, from: message.from)
        readStates.append(ReadState(context: context, index: message.index))
    }

    /// Opens a round for the waiting reads, unless too many rounds are open.
    mutating func openReadRound() {
        assert(role == .leader)
        guard !reads.waiting.isEmpty, reads.open.count < configuration.readRoundsMax,
            knowsAllCommitted
        else { return }
        reads.openRound(index: commitIndex)
        if members.quorum == 1, members.isVoter(id) {
            return answerRounds(reads.takeConfirmed(through: reads.lastOpened))
        }
        sendHeartbeats()
    }

    mutating func confirmReads(_ message: Message, byMemberAt i: Int) {
        guard let round = Self.number(from: message.context), round <= reads.lastOpened,
            round > members.all[i].readRound
        else { return }
        members.all[i].readRound = round
        answerConfirmedRounds()
    }

    /// Answers the reads of every round that a quorum has confirmed.
    mutating func answerConfirmedRounds() {
        guard !reads.open.isEmpty else { return }
        let (own, newest) = (id, reads.lastOpened)
        let round = members.quorumValue { $0.id == own ? newest : $0.readRound }
        answerRounds(reads.takeConfirmed(through: round))
    }

    private mutating func answerRounds(_ rounds: [ReadRounds.Round]) {
        for round in rounds {
            for request in round.requests {
                if request.from == id {
                    readStates.append(ReadState(context: request.context, index: round.index))
                } else {
                    outbox.append(response(to: request, index: round.index))
                }
            }
        }
    }

    private func response(to request: ReadRounds.Request, index: UInt64) -> Message {
        Message(
            .readIndexResponse, to: request.from, from: id, term: term, index: index,
            context: Self.bytes(of: request.context))
    }

    // MARK: Numbers in a message's context: 8 bytes, big-endian

    package static func bytes(of number: UInt64) -> [UInt8] {
        withUnsafeBytes(of: number.bigEndian) { Array($0) }
    }

    package static func number(from bytes: [UInt8]) -> UInt64? {
        guard bytes.count == 8 else { return nil }
        return bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }
}

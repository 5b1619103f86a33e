internal import RaftModel

/// Whether a received message may go to Raft. Checks all that does not need Raft's state.
enum MessageCheck: Equatable {
    case deliver
    /// Its kind is local to a member. etcd ignores those silently, too.
    case ignore
    case refuse(MessageError)

    /// - Parameters:
    ///   - local: this member.
    ///   - peer: the member at the other end of the connection; nil if only the message names it.
    static func check(
        _ message: Message, local: MemberID, peer: MemberID?
    ) -> MessageCheck {
        if message.kind.isLocal { return .ignore }
        guard message.to == local else { return .refuse(.addressedTo(message.to)) }
        guard message.from != .none, peer == nil || message.from == peer else {
            return .refuse(.sentBy(message.from))
        }
        switch message.kind {
        case .append where !message.hasContinuousEntries: return .refuse(.brokenEntries)
        case .snapshot where message.snapshot == nil: return .refuse(.missingSnapshot)
        default: return .deliver
        }
    }

    /// An etcd 3 that has ceased to lead passes requests on under their first sender's id. A read
    /// is dropped, because its sender asks again.
    static func passedOn(_ message: Message, by peer: MemberID) -> Message? {
        guard message.from != peer, message.kind == .propose || message.kind == .readIndex else {
            return message
        }
        var own = message
        own.from = peer
        return message.kind == .propose ? own : nil
    }
}

/// Why a message was refused.
enum MessageError: Error, Equatable, CustomStringConvertible {
    case addressedTo(MemberID)
    case sentBy(MemberID)
    /// An append's indexes have a gap, or its terms go down.
    case brokenEntries
    case missingSnapshot

    var description: String {
        switch self {
        case .addressedTo(let member): "it is addressed to member \(member)"
        case .sentBy(let member): "it says it is from member \(member)"
        case .brokenEntries: "its entries do not follow each other"
        case .missingSnapshot: "it is of kind snapshot and has none"
        }
    }
}

extension Message.Kind {
    /// Whether the kind never leaves a member. Source: `reference/peer-protocol.md` §4.
    var isLocal: Bool {
        switch self {
        case .hup, .beat, .unreachable, .snapshotStatus, .checkQuorum: true
        default: false
        }
    }
}

extension Message {
    /// Whether an append's entries are `index + 1`, `index + 2`, … in terms that never go down.
    fileprivate var hasContinuousEntries: Bool {
        var last = (index: index, term: logTerm)
        for entry in entries {
            guard entry.index == last.index &+ 1, entry.term >= last.term else { return false }
            last = (entry.index, entry.term)
        }
        return last.term <= term
    }
}

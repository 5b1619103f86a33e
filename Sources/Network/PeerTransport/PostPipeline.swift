internal import NIOCore
internal import RaftModel

/// A peer's `POST /raft` requests. Each carries one message. A few run at once, on connections that
/// are reused.
///
///     closed ──submit──▶ connecting(message) ──▶ busy(message) ──answer──▶ idle ──submit──▶ busy
///                            │ failed                │ failed               │
///                            ▼                       ▼                      ▼
///                          closed     closed; if a reused connection      closed
///                                     was closed by the peer before its
///                                     answer: connecting(message) again
///
/// Source: `reference/peer-protocol.md` §5.
struct PostPipeline {
    enum Slot {
        case closed
        case connecting(Message)
        case idle
        case busy(Message, isKept: Bool)
    }

    enum Action: Equatable {
        case none
        case connect(slot: Int)
        case post(Message, slot: Int)
    }

    private var slots: [Slot]
    private var queue = CircularBuffer<Message>()
    private let queueMax: Int

    init(connectionsMax: Int, queueMax: Int) {
        precondition(connectionsMax > 0 && queueMax >= 0, "a pipeline needs a connection")
        slots = Array(repeating: .closed, count: connectionsMax)
        self.queueMax = queueMax
    }

    /// Returns nil if there is no room for `message`.
    mutating func submit(_ message: Message) -> Action? {
        if let slot = slots.firstIndex(where: \.isIdle) {
            slots[slot] = .busy(message, isKept: true)
            return .post(message, slot: slot)
        }
        if let slot = slots.firstIndex(where: \.isClosed) {
            slots[slot] = .connecting(message)
            return .connect(slot: slot)
        }
        if let earlier = superseded(by: message) {
            queue[earlier] = message
        } else {
            guard queue.count < queueMax else { return nil }
            queue.append(message)
        }
        return Action.none
    }

    /// A heartbeat or its response makes the earlier ones obsolete. Reads cause many, which would
    /// delay and displace the appends.
    private func superseded(by message: Message) -> CircularBuffer<Message>.Index? {
        guard message.kind == .heartbeat || message.kind == .heartbeatResponse else { return nil }
        return queue.firstIndex { $0.kind == message.kind }
    }

    mutating func connected(slot: Int) -> Action {
        guard case .connecting(let message) = slots[slot] else { return .none }
        slots[slot] = .busy(message, isKept: false)
        return .post(message, slot: slot)
    }

    /// Returns the messages that are lost: all that waited, as they are as old as the first.
    mutating func connectFailed(slot: Int) -> [Message] {
        guard case .connecting(let message) = slots[slot] else { return [] }
        slots[slot] = .closed
        defer { queue.removeAll() }
        return [message] + queue
    }

    /// Returns the message that was answered, and the next action.
    mutating func answered(slot: Int, keepsAlive: Bool) -> (Message, Action)? {
        guard case .busy(let message, _) = slots[slot] else { return nil }
        slots[slot] = keepsAlive ? .idle : .closed
        guard let next = queue.popFirst() else { return (message, .none) }
        slots[slot] = keepsAlive ? .busy(next, isKept: true) : .connecting(next)
        return (message, keepsAlive ? .post(next, slot: slot) : .connect(slot: slot))
    }

    /// The connection ended. Returns the messages that are lost, and the next action.
    ///
    /// - Parameter hasBegun: whether a part of the answer was received.
    mutating func lost(slot: Int, hasBegun: Bool) -> ([Message], Action) {
        switch slots[slot] {
        case .closed: return ([], .none)
        case .connecting: return (connectFailed(slot: slot), .none)
        case .idle:
            slots[slot] = .closed
            return ([], .none)
        case .busy(let message, isKept: true) where !hasBegun && Self.isRepeatable(message):
            // The peer may have closed the idle connection while the request was in flight.
            slots[slot] = .connecting(message)
            return ([], .connect(slot: slot))
        case .busy(let message, _):
            slots[slot] = .closed
            guard let next = queue.popFirst() else { return ([message], .none) }
            slots[slot] = .connecting(next)
            return ([message], .connect(slot: slot))
        }
    }

    /// A leader appends a proposal again, unless its order shows that it is a copy.
    private static func isRepeatable(_ message: Message) -> Bool {
        message.kind != .propose || message.proposalOrder != nil
    }

    func message(in slot: Int) -> Message? {
        guard case .busy(let message, _) = slots[slot] else { return nil }
        return message
    }

    func isIdle(_ slot: Int) -> Bool { slots[slot].isIdle }

    /// Returns the messages that were not answered.
    mutating func stop() -> [Message] {
        var messages: [Message] = []
        for slot in slots.indices {
            switch slots[slot] {
            case .connecting(let message), .busy(let message, _): messages.append(message)
            case .closed, .idle: break
            }
            slots[slot] = .closed
        }
        defer { queue.removeAll() }
        return messages + queue
    }
}

extension PostPipeline.Slot {
    var isIdle: Bool {
        guard case .idle = self else { return false }
        return true
    }

    var isClosed: Bool {
        guard case .closed = self else { return false }
        return true
    }
}

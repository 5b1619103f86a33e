package import MemberEngine

/// The connections and receivers of one event loop, by the slots that their tickets name.
struct ConnectionSlots {
    struct Slot {
        var connection: (any PortConnection)?
        var receiver: (any OutcomeReceiver)?
        /// Whether it counts against the limit of connections.
        var isCounted = false
        /// A free slot keeps the number of the next request, so that no ticket is used twice.
        fileprivate var nextRequest: UInt32 = 0

        init(_ connection: (any PortConnection)?, _ receiver: (any OutcomeReceiver)?) {
            (self.connection, self.receiver) = (connection, receiver)
        }
    }

    private var slots: [Slot] = []
    private var free: [UInt32] = []
    private let threadBits: UInt32

    init(thread: UInt8) { threadBits = UInt32(thread) << Ticket.slotBits }

    /// Returns the ticket for the slot's first request.
    mutating func add(_ slot: Slot) -> Ticket {
        guard let index = free.popLast() else {
            slots.append(slot)
            return Ticket(connection: threadBits | UInt32(slots.count - 1), request: 0)
        }
        let request = exchange(&slots[Int(index)], with: slot).nextRequest
        return Ticket(connection: threadBits | index, request: request)
    }

    mutating func remove(next: Ticket) -> Slot {
        let index = next.connection & Ticket.slotMask
        precondition(slots[Int(index)].connection != nil, "a connection is removed once")
        free.append(index)
        defer { slots[Int(index)].nextRequest = next.request }
        return exchange(&slots[Int(index)], with: Slot(nil, nil))
    }

    func connection(in slot: UInt32) -> (any PortConnection)? {
        let index = Int(slot & Ticket.slotMask)
        return index < slots.count ? slots[index].connection : nil
    }

    func receiver(in slot: UInt32) -> (any OutcomeReceiver)? {
        let index = Int(slot & Ticket.slotMask)
        return index < slots.count ? slots[index].receiver : nil
    }

    /// Visits the connections that are open at the call. `body` may add and remove connections.
    func forEach(_ body: (any PortConnection) -> Void) {
        for slot in slots { if let connection = slot.connection { body(connection) } }
    }

    func longestIdle() -> (connection: any PortConnection, since: Int64)? {
        var oldest: (connection: any PortConnection, since: Int64)?
        forEach { connection in
            guard let since = connection.idleSince, since < oldest?.since ?? .max else { return }
            oldest = (connection, since)
        }
        return oldest
    }
}

extension Ticket {
    /// A ticket's `connection` holds the client thread's number, then the slot on that thread.
    fileprivate static let slotBits: UInt32 = 24
    fileprivate static let slotMask: UInt32 = 1 << slotBits - 1
    /// The last number stays free for tickets that have no connection.
    static let threadsMax = 255

    /// The ticket of a request whose answer is dropped.
    package static let unanswered = Ticket(connection: .max, request: 0)

    var thread: Int { Int(connection >> Self.slotBits) }
}

import DequeModule
import RaftModel

/// The requests that wait until their command is applied.
///
/// A member numbers its requests consecutively, so each is at `id - first` in a ring, and lookups
/// need no hashing. All wait equally long, so the first in the ring is also the first to time out.
///
///     first                                 first + slots.count
///       v                                          v
///     | waiting | answered | waiting | ... | waiting |
///
/// Answered requests are dropped when they reach the front.
struct PendingRequests {
    private struct Slot {
        var owner: Owner?
        /// Monotonic nanoseconds.
        var deadline: Int64
        var isAbandoned = false
    }

    /// The receiver of an answer.
    enum Owner: Equatable {
        case client(Ticket)
        /// A client that requested a conf change.
        case memberChange(Ticket, ConfChange.Kind)
        /// The engine, which publishes this member's name and client URLs.
        case publication
        /// The engine of a leader, whose conf change turns a learner into a voter.
        case promotion(MemberID)
        /// The engine, whose command only marks a position in the log: see `LeaderTime.Mark`.
        case timeMark(askedAt: Int64)
        /// The engine, whose command only shows whether earlier ones are lost.
        case probe
    }

    /// The part of an id that counts. The bits above it identify the member (`RequestIDGenerator`).
    private static let countMask: UInt64 = 1 << 48 - 1

    private var first: UInt64
    private var slots = Deque<Slot>()
    /// The number of requests that are not answered yet.
    private(set) var count = 0

    init() { first = 0 }

    mutating func add(_ owner: Owner, id: UInt64, deadline: Int64) {
        if slots.isEmpty { first = id }
        let offset = (id &- first) & Self.countMask
        precondition(offset >= UInt64(slots.count), "request ids increase")
        // Ids without a waiting request, such as those of SYNCs, leave gaps.
        while UInt64(slots.count) < offset { slots.append(Slot(owner: nil, deadline: 0)) }
        slots.append(Slot(owner: owner, deadline: deadline))
        count += 1
    }

    /// Whether a request still waits for `id`.
    func isWaiting(_ id: UInt64) -> Bool {
        guard let position = position(of: id) else { return false }
        return slots[position].owner != nil
    }

    func isOfClient(_ id: UInt64) -> Bool {
        if case .client? = position(of: id).flatMap({ slots[$0].owner }) { true } else { false }
    }

    func isAbandoned(_ id: UInt64) -> Bool {
        position(of: id).map { slots[$0].isAbandoned } ?? false
    }

    /// Marks the requests with these tickets. Visits all requests.
    mutating func abandon(_ tickets: Set<Ticket>) {
        for position in slots.indices {
            switch slots[position].owner {
            case .client(let ticket)?, .memberChange(let ticket, _)?:
                if tickets.contains(ticket) { slots[position].isAbandoned = true }
            default: break
            }
        }
    }

    /// Removes and returns the owner of `id`, or nil if the id is another member's or has timed
    /// out.
    mutating func remove(_ id: UInt64) -> Owner? {
        guard let position = position(of: id), let owner = slots[position].owner else { return nil }
        slots[position].owner = nil
        count -= 1
        dropAnswered()
        return owner
    }

    /// Removes and returns the first owner whose deadline has passed.
    mutating func removeExpired(now: Int64) -> Owner? {
        guard let slot = slots.first, let owner = slot.owner, slot.deadline <= now else {
            return nil
        }
        slots[0].owner = nil
        count -= 1
        dropAnswered()
        return owner
    }

    /// Removes and returns all owners, in order of arrival.
    mutating func removeAll() -> [Owner] {
        let owners = slots.compactMap(\.owner)
        slots.removeAll()
        count = 0
        return owners
    }

    /// Returns nil for ids of other members, and for those that are no longer in the ring.
    private func position(of id: UInt64) -> Int? {
        guard id & ~Self.countMask == first & ~Self.countMask else { return nil }
        let offset = (id &- first) & Self.countMask
        return offset < UInt64(slots.count) ? Int(offset) : nil
    }

    private mutating func dropAnswered() {
        while let slot = slots.first, slot.owner == nil {
            slots.removeFirst()
            first = first & ~Self.countMask | ((first &+ 1) & Self.countMask)
        }
    }
}

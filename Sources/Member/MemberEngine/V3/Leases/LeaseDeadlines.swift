/// The deadlines of leases: a binary heap whose elements can be found by id.
package struct LeaseDeadlines: Sendable {
    package struct Deadline: Comparable, Sendable {
        package let id: Int64
        package let time: Int64

        package static func < (a: Deadline, b: Deadline) -> Bool { (a.time, a.id) < (b.time, b.id) }
    }

    /// In the heap's order.
    package private(set) var all: [Deadline] = []
    private var positions: [Int64: Int] = [:]

    package init() {}

    package var first: Deadline? { all.first }

    package subscript(id: Int64) -> Int64? { positions[id].map { all[$0].time } }

    package mutating func set(_ id: Int64, to time: Int64) {
        let deadline = Deadline(id: id, time: time)
        if let position = positions[id] { return place(deadline, from: position) }
        all.append(deadline)
        place(deadline, from: all.count - 1)
    }

    package mutating func remove(_ id: Int64) {
        guard let position = positions.removeValue(forKey: id) else { return }
        let last = all.removeLast()
        if position < all.count { place(last, from: position) }
    }

    /// Overwrites the element at `start`, and restores the heap's order.
    private mutating func place(_ deadline: Deadline, from start: Int) {
        var gap = start
        while gap > 0, deadline < all[(gap - 1) / 2] { gap = fill(gap, from: (gap - 1) / 2) }
        while case let left = 2 * gap + 1, left < all.count {
            let child = left + 1 < all.count && all[left + 1] < all[left] ? left + 1 : left
            guard all[child] < deadline else { break }
            gap = fill(gap, from: child)
        }
        (all[gap], positions[deadline.id]) = (deadline, gap)
    }

    /// Returns the new gap.
    private mutating func fill(_ gap: Int, from position: Int) -> Int {
        all[gap] = all[position]
        positions[all[gap].id] = gap
        return position
    }
}

internal import Synchronization

/// An amount that the requests of all event loops share, such as memory.
package final class Budget: Sendable {
    /// The part that one request holds. It goes back when this object is freed.
    package final class Share: Sendable {
        package let budget: Budget
        private let amount = Atomic(0)

        package init(of budget: Budget) { self.budget = budget }

        deinit { resize(to: 0) }

        package var size: Int { amount.load(ordering: .relaxed) }

        /// Grows to at least `size`. Returns false, and changes nothing, if there is no room.
        package func cover(_ size: Int) -> Bool {
            let before = self.size
            guard size > before else { return true }
            guard size <= budget.limit else { return false }
            resize(to: size)
            if budget.isExceeded { resize(to: before) }
            return self.size == size
        }

        /// Ignores the limit, for an amount that is in use already.
        package func resize(to size: Int) {
            let change = size - amount.exchange(size, ordering: .relaxed)
            if change != 0 { budget.held.add(change, ordering: .relaxed) }
        }
    }

    private let held = Atomic(0)
    private let currentLimit: Atomic<Int>

    package init(limit: Int) { currentLimit = Atomic(limit) }

    /// A lower one takes nothing back.
    package var limit: Int {
        get { currentLimit.load(ordering: .relaxed) }
        set { currentLimit.store(newValue, ordering: .relaxed) }
    }

    package var used: Int { held.load(ordering: .relaxed) }
    package var isExceeded: Bool { used > limit }
}

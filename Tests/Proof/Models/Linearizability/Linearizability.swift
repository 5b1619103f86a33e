/// Checks whether the operations on one key are linearizable: whether some order of them,
/// consistent with their times, explains every answer.
///
///     KeyOperation      one operation on one key: its input, output and times
///     KeyHistory        the operations on one key, up to a limit
///     Linearizability   the checker
///
/// No clock and no I/O: times are numbers that only have to be in order. `Simulation` uses steps of
/// virtual time. The chaos tests use the monotonic clock of the process that runs all their
/// clients.
///
/// Wing and Gong's search ("Testing and Verifying Concurrent Objects", 1993) with Lowe's cache
/// ("Testing for Linearizability", 2017). The search takes operations one after the other from a
/// list of calls and returns. If it reaches the return of an operation that was not taken, it
/// undoes its last choice. The cache skips a set of taken operations that was already tried with
/// the same value. Operations without an answer return at the end of time with any answer, so they
/// can be taken anywhere or not at all.
package enum Linearizability {
    /// Returns nil if the history is linearizable.
    package static func check(
        _ operations: [KeyOperation], initial: KeyOperation.Value = KeyOperation.absent
    ) -> Failure? {
        var search = Search(operations, initial)
        return search.run()
    }

    package struct Failure: Error, CustomStringConvertible {
        /// The longest valid order found.
        package var order: [KeyOperation]
        /// The operation whose answer does not fit after `order`.
        package var stuckAt: KeyOperation

        package var description: String {
            let tail = order.suffix(12).map { "  \($0.line)" }.joined(separator: "\n")
            return """
                no order of the operations explains the answers. The longest one ends with
                \(tail)
                and behind it cannot come
                  \(stuckAt.line)
                """
        }
    }

    private struct Visited: Hashable {
        var taken: [UInt64]
        var value: KeyOperation.Value
    }

    /// Calls and returns in a doubly linked list, sorted by time. Taking an operation unlinks both
    /// of its entries. Entry 0 is the head.
    private struct Search {
        let operations: [KeyOperation]
        var next: [Int]
        var previous: [Int]
        /// For each entry, its operation's index and whether the entry is the call.
        var owner: [Int]
        var isCall: [Bool]
        /// For each operation, its entries.
        var returnEntry: [Int]
        var callEntry: [Int]
        var value: KeyOperation.Value
        var taken: [UInt64]
        var stack: [(operation: Int, before: KeyOperation.Value)] = []
        var visited: Set<Visited> = []
        var best: (order: [Int], stuckAt: Int)?
        var unanswered: Int

        init(_ operations: [KeyOperation], _ initial: KeyOperation.Value) {
            self.operations = operations
            value = initial
            taken = [UInt64](repeating: 0, count: operations.count / 64 + 1)
            let count = operations.count
            var entries: [(time: UInt64, isCall: Bool, operation: Int)] = []
            for (i, operation) in operations.enumerated() {
                entries.append((operation.calledAt, true, i))
                entries.append((operation.returnedAt, false, i))
            }
            // Within one step calls sort before returns, because both may have happened at any
            // moment of it.
            entries.sort {
                ($0.time, $0.isCall ? 0 : 1, $0.operation)
                    < ($1.time, $1.isCall ? 0 : 1, $1.operation)
            }
            next = Array(1...(2 * count + 1)).map { $0 <= 2 * count ? $0 : 0 }
            previous = Array(0...(2 * count)).map { max(0, $0 - 1) }
            owner = [-1] + entries.map(\.operation)
            isCall = [false] + entries.map(\.isCall)
            returnEntry = [Int](repeating: 0, count: count)
            callEntry = [Int](repeating: 0, count: count)
            for (i, entry) in entries.enumerated() {
                if entry.isCall {
                    callEntry[entry.operation] = i + 1
                } else {
                    returnEntry[entry.operation] = i + 1
                }
            }
            unanswered = operations.count { $0.output != nil }
        }

        mutating func run() -> Failure? {
            var entry = next[0]
            while unanswered > 0 {
                // The search has reached a return whose call was not taken, so this order fails.
                guard entry != 0, isCall[entry] else {
                    recordDeadEnd(stuckAt: entry)
                    guard let back = undo() else { return failure }
                    entry = back
                    continue
                }
                entry = take(entry) ? next[0] : next[entry]
            }
            return nil
        }

        /// Takes an operation as the next one, if its answer fits and this state was not tried yet.
        private mutating func take(_ entry: Int) -> Bool {
            let operation = owner[entry]
            guard let after = operations[operation].apply(to: value) else { return false }
            // An operation that has neither an answer nor an effect need not be taken.
            if operations[operation].output == nil, after == value { return false }
            taken[operation / 64] |= 1 << UInt64(operation % 64)
            guard visited.insert(Visited(taken: taken, value: after)).inserted else {
                taken[operation / 64] &= ~(1 << UInt64(operation % 64))
                return false
            }
            stack.append((operation, value))
            value = after
            if operations[operation].output != nil { unanswered -= 1 }
            unlink(callEntry[operation])
            unlink(returnEntry[operation])
            return true
        }

        /// Undoes the last choice. Returns the entry at which to continue.
        private mutating func undo() -> Int? {
            guard let (operation, before) = stack.popLast() else { return nil }
            value = before
            taken[operation / 64] &= ~(1 << UInt64(operation % 64))
            if operations[operation].output != nil { unanswered += 1 }
            relink(returnEntry[operation])
            relink(callEntry[operation])
            return next[callEntry[operation]]
        }

        private mutating func unlink(_ entry: Int) {
            next[previous[entry]] = next[entry]
            previous[next[entry]] = previous[entry]
        }

        private mutating func relink(_ entry: Int) {
            next[previous[entry]] = entry
            previous[next[entry]] = entry
        }

        private mutating func recordDeadEnd(stuckAt entry: Int) {
            guard entry != 0, stack.count >= best?.order.count ?? 0 else { return }
            best = (stack.map(\.operation), owner[entry])
        }

        private var failure: Failure {
            let stuck = best?.stuckAt ?? 0
            return Failure(
                order: (best?.order ?? []).map { operations[$0] }, stuckAt: operations[stuck])
        }
    }
}

extension KeyOperation {
    package var line: String {
        let answer = output.map { "\($0)" } ?? "no answer"
        let end = returnedAt == .max ? "…" : "\(returnedAt)"
        return "client \(client): \(input) → \(answer)   [\(calledAt), \(end)]"
    }
}

/// The operations on one key, up to the number that can be checked in reasonable time.
package struct KeyHistory: Sendable {
    package private(set) var operations: [KeyOperation] = []
    /// Writes that got no answer.
    package private(set) var openCount = 0
    /// Operations that still wait for their answer.
    package private(set) var pendingCount = 0

    /// Whether the key has enough operations. Each write without an answer multiplies the search.
    package func isFull(_ limits: Limits) -> Bool {
        operations.count >= limits.operations || openCount >= limits.open
    }

    package struct Limits: Sendable {
        package var operations = 60
        package var open = 6

        package init() {}
    }

    package init() {}

    /// Records a call. Returns the operation's index, for `answer`, `giveUp` and `takeBack`.
    package mutating func call(_ input: KeyOperation.Input, client: Int, at step: UInt64) -> Int {
        operations.append(KeyOperation(client: client, input, nil, calledAt: step))
        pendingCount += 1
        return operations.count - 1
    }

    package mutating func answer(_ index: Int, _ output: KeyOperation.Output, at step: UInt64) {
        pendingCount -= 1
        operations[index].output = output
        operations[index].returnedAt = step
    }

    /// Records that the answer is lost: the operation may or may not have been applied.
    package mutating func giveUp(_ index: Int) {
        pendingCount -= 1
        if operations[index].input != .read { openCount += 1 }
    }

    /// Records that the request was never sent, so it had no effect.
    package mutating func takeBack(_ index: Int) {
        pendingCount -= 1
        operations[index].input = .read
    }

    /// Returns nil if the history is linearizable.
    package func check() -> Linearizability.Failure? { Linearizability.check(operations) }
}

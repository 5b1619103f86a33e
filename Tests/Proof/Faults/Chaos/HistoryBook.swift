package import Models
import Synchronization

/// Records the operations of a round's clients and their results, by key.
///
/// A few keys are in use at a time. A key is replaced after some operations, as checking a history
/// gets slower with each operation without an answer.
package final class HistoryBook: Sendable {
    package struct Kept: Sendable {
        package var path: String
        package var history = KeyHistory()

        package init(path: String) { self.path = path }
    }

    /// A pending operation.
    struct Call: Sendable {
        var slot: Int
        var place: Int
        var path: String
        var input: KeyOperation.Input
        var askedAt: UInt64
    }

    private struct State {
        var slots: [Kept]
        var retired: [Kept] = []
        var namesCount: Int
        var lastValue: KeyOperation.Value = KeyOperation.absent
    }

    private let folder: String
    private let limits = KeyHistory.Limits()
    private let state: Mutex<State>

    /// - Parameter folder: the parent of the keys, used by no other book.
    package init(folder: String, keys: Int) {
        self.folder = folder
        let slots = (0..<keys).map { Kept(path: "\(folder)/k\($0)") }
        state = Mutex(State(slots: slots, namesCount: keys))
    }

    package var slotCount: Int { state.withLock { $0.slots.count } }

    /// Returns nil if the key waits for its last answers.
    ///
    /// - Parameter draw: makes an operation from a new value and one that the key may have.
    func begin(
        slot: Int, client: Int, now: () -> UInt64,
        _ draw: (_ new: KeyOperation.Value, _ guess: KeyOperation.Value) -> KeyOperation.Input
    ) -> Call? {
        state.withLock { state in
            if state.slots[slot].history.isFull(limits) {
                guard state.slots[slot].history.pendingCount == 0 else { return nil }
                state.retired.append(state.slots[slot])
                state.slots[slot] = Kept(path: "\(folder)/k\(state.namesCount)")
                state.namesCount += 1
            }
            state.lastValue += 1
            let input = draw(state.lastValue, state.slots[slot].history.lastWritten)
            let askedAt = now()
            let place = state.slots[slot].history.call(input, client: client, at: askedAt)
            return Call(
                slot: slot, place: place, path: state.slots[slot].path, input: input,
                askedAt: askedAt)
        }
    }

    func answer(_ call: Call, _ output: KeyOperation.Output, at time: UInt64) {
        state.withLock { $0.slots[call.slot].history.answer(call.place, output, at: time) }
    }

    /// The operation may have been done or not.
    func giveUp(_ call: Call) {
        state.withLock { $0.slots[call.slot].history.giveUp(call.place) }
    }

    /// The histories of the round. Call it when the clients have ended.
    package var all: [Kept] { state.withLock { $0.retired + $0.slots } }
}

extension KeyHistory {
    /// A value that the key may have, for a comparison.
    var lastWritten: KeyOperation.Value {
        for operation in operations.reversed() {
            switch operation.input {
            case .set(let value), .create(let value), .update(let value), .swap(_, let value):
                return value
            case .read, .delete, .deleteIf: continue
            }
        }
        return KeyOperation.absent
    }
}

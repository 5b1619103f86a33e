/// An operation on one key, modelled as a register with compare-and-swap.
///
/// Every write uses a new number as its value. 0 means that the key does not exist.
package struct KeyOperation: Equatable, Sendable {
    package typealias Value = UInt32
    package static let absent: Value = 0

    package enum Input: Equatable, Sendable {
        case read
        case set(Value)
        /// Succeeds only if the key does not exist.
        case create(Value)
        /// Succeeds only if the key exists.
        case update(Value)
        case swap(from: Value, to: Value)
        case delete
        case deleteIf(Value)
    }

    package enum Output: Equatable, Sendable {
        /// The result of a read.
        case value(Value)
        /// The write was applied. `previous` is the value that it replaced.
        case done(previous: Value)
        case keyMissing
        case keyExists
        case compareFailed
    }

    package var client: Int
    package var input: Input
    /// nil if there was no answer, or one that does not show whether the operation was applied.
    package var output: Output?
    /// Times of the call and of the answer.
    package var calledAt: UInt64
    package var returnedAt: UInt64

    package init(
        client: Int, _ input: Input, _ output: Output?, calledAt: UInt64,
        returnedAt: UInt64 = .max
    ) {
        precondition(output != nil || returnedAt == .max, "no answer, but a return time")
        precondition(calledAt <= returnedAt)
        (self.client, self.input, self.output) = (client, input, output)
        (self.calledAt, self.returnedAt) = (calledAt, returnedAt)
    }

    /// Returns the key's value after this operation on `value`, or nil if the recorded answer does
    /// not fit.
    package func apply(to value: Value) -> Value? {
        let (answer, after) = Self.carryOut(input, on: value)
        guard let output, output != answer else { return after }
        return nil
    }

    static func carryOut(_ input: Input, on value: Value) -> (Output, Value) {
        switch input {
        case .read: return (.value(value), value)
        case .set(let new): return (.done(previous: value), new)
        case .create(let new):
            return value == absent ? (.done(previous: absent), new) : (.keyExists, value)
        case .update(let new):
            return value == absent ? (.keyMissing, absent) : (.done(previous: value), new)
        case .swap(let expected, let new):
            if value == absent { return (.keyMissing, absent) }
            return value == expected ? (.done(previous: value), new) : (.compareFailed, value)
        case .delete:
            return value == absent ? (.keyMissing, absent) : (.done(previous: value), absent)
        case .deleteIf(let expected):
            if value == absent { return (.keyMissing, absent) }
            return value == expected ? (.done(previous: value), absent) : (.compareFailed, value)
        }
    }
}

import CAllocations

/// Parts of kvd that handle every request, for the package `Benchmarks`. That package cannot call
/// them itself, because they are not public.
public struct BenchmarkedPart: Sendable {
    public let name: String
    /// Prepares the input. Returns a function that runs the part a number of times.
    public let prepare: @Sendable () -> (_ count: Int) -> Void

    init(_ name: String, _ prepare: @escaping @Sendable () -> (_ count: Int) -> Void) {
        self.name = name
        self.prepare = prepare
    }

    public static let all = requests + store + raft + wire

    /// The allocations of this process so far.
    public static var allocationCount: Int { kvd_allocation_count() }

    static func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

    /// Keeps the optimizer from removing a computation whose result is not needed.
    @inline(never) @_optimize(none)
    static func use<Value>(_ value: borrowing Value) {}
}

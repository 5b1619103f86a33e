/// A fault that a `SimulatedStorage` applies to later calls.
///
///     StorageFault(.sync, on: ".wal", nth: 2, .fail(EIO))      the second sync of a segment
///     StorageFault(nth: 17, .powerFailure)                     power fails inside call 17
public struct StorageFault: Equatable, Sendable {
    public enum Effect: Equatable, Sendable {
        /// The call throws this errno. A write may have written a part. A sync may have made some
        /// sectors durable; the other ones are lost for good.
        case fail(Int32)
        /// A sync reports success and does nothing.
        case lie
        /// Power fails before or after the call's effect. Until `SimulatedStorage.crash()` every
        /// call throws.
        case powerFailure
    }

    /// The kind of call; nil for every kind.
    public var operation: StorageOperation?
    /// Only calls with this text in their path count.
    public var pathPart: String
    /// Which of these calls fails, counted from 1.
    public var nth: Int
    /// Whether all later ones fail, too.
    public var repeats: Bool
    public var effect: Effect

    public init(
        _ operation: StorageOperation? = nil, on pathPart: String = "", nth: Int = 1,
        repeats: Bool = false, _ effect: Effect
    ) {
        precondition(nth >= 1)
        self.operation = operation
        self.pathPart = pathPart
        self.nth = nth
        self.repeats = repeats
        self.effect = effect
    }

    func counts(_ call: StorageCall) -> Bool {
        (operation == nil || operation == call.operation)
            && (pathPart.isEmpty || call.path.containsBytes(of: pathPart))
    }
}

/// A call to a `SimulatedStorage`.
public struct StorageCall: Hashable, Sendable, CustomStringConvertible {
    public var operation: StorageOperation
    public var path: String
    public var offset = 0
    /// Bytes read or written, or the size given to `preallocate`, `truncate` or `map`.
    public var count = 0

    public var description: String {
        switch operation {
        case .read, .write: "\(operation.rawValue) \(path) \(count) at \(offset)"
        case .preallocate, .truncate, .map: "\(operation.rawValue) \(path) \(count)"
        default: "\(operation.rawValue) \(path)"
        }
    }
}

extension String {
    /// The standard library's `contains` needs Foundation or string processing.
    func containsBytes(of part: String) -> Bool {
        let all = Array(utf8)
        let wanted = Array(part.utf8)
        guard all.count >= wanted.count else { return false }
        return (0...(all.count - wanted.count)).contains { start in
            all[start..<(start + wanted.count)].elementsEqual(wanted)
        }
    }
}

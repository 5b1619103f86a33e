/// Parsers that violate their invariants, to test the detection. Not in `FuzzTarget.all`.
extension FuzzTarget {
    static let planted = [plantedTrap, plantedOverrun, plantedGreed, plantedLie]

    /// Traps if the input begins with "FU".
    private static let plantedTrap = FuzzTarget("planted-trap", "traps", tokens: ["FUZZ"]) {
        input in
        precondition(!(input.count >= 4 && input[0] == 0x46 && input[1] == 0x55), "planted")
        return true
    }

    /// Reads the byte after the input.
    private static let plantedOverrun = FuzzTarget("planted-overrun", "reads too far") { input in
        guard let base = input.baseAddress else { return false }
        return (base + input.count).load(as: UInt8.self) == 0
    }

    /// Allocates much memory for a short input.
    private static let plantedGreed = FuzzTarget("planted-greed", "takes much memory") { input in
        guard let first = input.first, first > 0x80 else { return false }
        return [UInt8](repeating: first, count: 1 << 24).count > 0
    }

    /// Violates an invariant if the input begins with "F".
    private static let plantedLie = FuzzTarget("planted-lie", "breaks its word") { input in
        try require(input.first != 0x46, "planted")
        return true
    }
}

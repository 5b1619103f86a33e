/// A Bloom filter of the paths that some events concern, by their `PathSignature.exact`.
struct PathFilter {
    /// What a path is to an event.
    enum Role: UInt64 {
        case key, ancestor, removedDirectory
    }

    /// A thousand events with three paths each give 3 % of false hits.
    private static let bitsLog2: UInt64 = 15

    private var words = [UInt64](repeating: 0, count: (1 << bitsLog2) / 64)
    private(set) var hasRemovedDirectories = false

    mutating func add(_ event: Event) {
        var above: UInt32?
        let key = PathSignature(event.key) { hash in
            if let above { add(above, as: .ancestor) }
            above = hash
        }.exact
        add(key, as: .key)
        guard event.removesDirectory else { return }
        add(key, as: .removedDirectory)
        hasRemovedDirectories = true
    }

    func mayHave(_ hash: UInt32, as role: Role) -> Bool {
        let (first, second) = Self.bits(hash, role)
        return has(first) && has(second)
    }

    private func has(_ bit: Int) -> Bool { words[bit / 64] & (1 << (bit % 64)) != 0 }

    private mutating func add(_ hash: UInt32, as role: Role) {
        let (first, second) = Self.bits(hash, role)
        words[first / 64] |= 1 << (first % 64)
        words[second / 64] |= 1 << (second % 64)
    }

    private static func bits(_ hash: UInt32, _ role: Role) -> (Int, Int) {
        let mixed = (UInt64(hash) << 2 | role.rawValue) &* PathSignature.seed
        return (Int(mixed >> (64 - bitsLog2)), Int((mixed << bitsLog2) >> (64 - bitsLog2)))
    }
}

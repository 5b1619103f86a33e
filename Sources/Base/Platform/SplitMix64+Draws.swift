extension SplitMix64 {
    /// Starts an independent sequence for each `purpose` of one seed.
    package init(seed: UInt64, purpose: UInt64) {
        var mixer = SplitMix64(seed: seed &+ purpose &* 0xd134_2543_de82_ef95)
        self.init(seed: mixer.next())
    }

    package mutating func chance(perMille: Int) -> Bool {
        perMille > 0 && below(1000) < perMille
    }

    package mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[below(elements.count)]
    }

    /// Both ends are possible.
    package mutating func between(_ low: Int64, _ high: Int64) -> Int64 {
        precondition(low <= high)
        return low + Int64(below(Int(high - low) + 1))
    }

    /// Mostly between a quarter and five quarters of `mean`, and sometimes up to eight times as
    /// much.
    package mutating func around(_ mean: Int64) -> Int64 {
        let kind = below(16)
        if kind == 0 { return between(mean, mean * 8) }
        return between(mean / 4, mean + mean / 4)
    }
}

import Platform

extension SplitMix64 {
    /// Returns a number of any width, so that every length of varint occurs, and the extremes.
    mutating func integer() -> UInt64 {
        switch below(8) {
        case 0: return 0
        case 1: return .max
        case 2: return (UInt64(1) << UInt64(below(64))) &- 1
        case 3: return UInt64(1) << UInt64(below(64))
        default: return next() >> UInt64(below(64))
        }
    }

    /// Returns mostly short bytes, and sometimes some whose length takes two or three bytes.
    mutating func bytes() -> [UInt8] {
        let counts = [0, 0, 1, 2, 10, 40, 127, 128]
        let count = below(100) == 0 ? 16_380 + below(10) : pick(counts)
        return (0..<count).map { _ in UInt8(truncatingIfNeeded: next()) }
    }
}

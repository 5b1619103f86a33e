/// Small hashes of a path and of everything above it. The history keeps them for each event and
/// scans them to find the events that may match a watcher. The paths themselves are compared
/// afterwards.
struct PathSignature {
    /// A hash of 31 bits of the path itself.
    private(set) var exact: UInt32 = 0
    /// A Bloom filter with three bits for the path and for each ancestor except the root.
    private(set) var ancestry: UInt64 = 0
    /// The bits of `ancestry` that the path itself sets. A path at or below another one has all of
    /// the other's `ownBits` in its `ancestry`.
    private(set) var ownBits: UInt64 = 0

    /// - Parameter visit: called with the `exact` hash of the root and of each path down to `path`.
    @inline(__always)
    init(_ path: UnsafeRawBufferPointer, visit: (UInt32) -> Void = { _ in }) {
        var components = PathComponents(path)
        var state = Self.seed
        exact = Self.exact(of: state)
        visit(exact)
        while let component = components.next() {
            state = Self.absorb(component, into: state)
            ownBits = Self.bits(of: state)
            ancestry |= ownBits
            exact = Self.exact(of: state)
            visit(exact)
        }
    }

    static let seed: UInt64 = 0x9E37_79B9_7F4A_7C15
    private static let multiplier: UInt64 = 0xD6E8_FEB8_6659_FD93

    @inline(__always)
    static func absorb(_ component: UnsafeRawBufferPointer, into state: UInt64) -> UInt64 {
        var state = (state ^ UInt64(truncatingIfNeeded: component.count)) &* multiplier
        var offset = 0
        while offset < component.count {
            state = (state ^ (state >> 32) ^ Bytes.word(component, at: offset)) &* multiplier
            offset += 8
        }
        return state ^ (state >> 32)
    }

    @inline(__always)
    private static func exact(of state: UInt64) -> UInt32 {
        UInt32(truncatingIfNeeded: state >> 33)
    }

    @inline(__always)
    private static func bits(of state: UInt64) -> UInt64 {
        1 << (state & 63) | 1 << (state >> 6 & 63) | 1 << (state >> 12 & 63)
    }
}

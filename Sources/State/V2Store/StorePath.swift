/// Reads the components of a store path from left to right: `/1/a/b` gives `1`, `a`, `b`; `/` gives
/// none. The path's bytes are borrowed.
struct PathComponents {
    let path: UnsafeRawBufferPointer
    /// `path[..<end]` is the path to the component returned last.
    private(set) var end = 0

    init(_ path: UnsafeRawBufferPointer) {
        assert(StorePath.isClean(path), "the store cleans paths before it reads them")
        self.path = path
    }

    /// Begins at the slash at `end`. A path that is not clean gives components of no use.
    init(_ path: UnsafeRawBufferPointer, after end: Int) { (self.path, self.end) = (path, end) }

    @inline(__always)
    mutating func next() -> UnsafeRawBufferPointer? {
        let start = end + 1
        guard start < path.count else { return nil }
        let stop = Bytes.firstIndex(of: StorePath.slash, in: path, from: start)
        end = stop
        return UnsafeRawBufferPointer(rebasing: path[start..<stop])
    }

    /// Whether the component returned last is the last one of the path.
    @inline(__always)
    var isAtEnd: Bool { end + 1 >= path.count }
}

/// The rules of store paths. A clean path starts with `/`, does not end with it, and has no
/// component that is empty, `.` or `..`. The root is `/`.
///
/// The client port sends clean paths. Logs of other programs may contain others, so the store
/// cleans every path that it gets.
enum StorePath {
    static let slash = UInt8(ascii: "/")
    static let dot = UInt8(ascii: ".")
    static let underscore = UInt8(ascii: "_")

    /// The longest name that fits in an item's header.
    static let bytesMax = Int(Int32.max) - 32

    static func isClean(_ path: UnsafeRawBufferPointer) -> Bool {
        guard let first = path.first, first == slash else { return false }
        if path.count == 1 { return true }
        var start = 1  // of a component
        while true {
            guard start < path.count, path[start] != slash else { return false }
            if path[start] == dot, isDots(path, from: start) { return false }
            let end = Bytes.firstIndex(of: slash, in: path, from: start)
            if end == path.count { return true }
            start = end + 1
        }
    }

    /// Whether a component that starts with a dot at `offset` is `.` or `..`.
    private static func isDots(_ path: UnsafeRawBufferPointer, from offset: Int) -> Bool {
        var end = offset + 1
        if end < path.count, path[end] == dot { end += 1 }
        return end == path.count || path[end] == slash
    }

    /// Returns the clean form of `path`: without empty components and `.`, and `..` removes the one
    /// before.
    static func cleaned(_ path: UnsafeRawBufferPointer) -> [UInt8] {
        var clean: [UInt8] = []
        for component in path.split(separator: slash) {
            if component.elementsEqual([dot]) { continue }
            if component.elementsEqual([dot, dot]) {
                while let last = clean.popLast(), last != slash {}
                continue
            }
            clean.append(slash)
            clean.append(contentsOf: component)
        }
        return clean.isEmpty ? [slash] : clean
    }

    /// Returns the start of the last component. The path must be clean, and not `/`.
    @inline(__always)
    static func nameStart(_ path: UnsafeRawBufferPointer) -> Int {
        var start = path.count
        while path[start - 1] != slash { start -= 1 }
        return start
    }

    @inline(__always)
    static func name(_ path: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: path[nameStart(path)...])
    }

    /// `/`, `/0` and `/1` cannot be written to.
    @inline(__always)
    static func isReadOnly(_ path: UnsafeRawBufferPointer) -> Bool {
        path.count == 1
            || path.count == 2 && (path[1] == UInt8(ascii: "0") || path[1] == UInt8(ascii: "1"))
    }

    /// Whether `path` is `ancestor` or lies below it.
    static func isAtOrBelow(
        _ path: UnsafeRawBufferPointer, _ ancestor: UnsafeRawBufferPointer
    ) -> Bool {
        if ancestor.count == 1 { return true }
        guard path.count >= ancestor.count else { return false }
        guard path.count == ancestor.count || path[ancestor.count] == slash else { return false }
        return Bytes.equal(UnsafeRawBufferPointer(rebasing: path[..<ancestor.count]), ancestor)
    }
}

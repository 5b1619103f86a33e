/// The file name of a snapshot: `<term>-<index>.ksnap`, or `<term>-<index>.snap` by etcd.
public struct SnapshotName: Hashable, Sendable, CustomStringConvertible {
    public enum Format: Hashable, Sendable {
        case kvd
        /// etcd 2.x's format.
        case etcd

        var suffix: String { self == .kvd ? ".ksnap" : ".snap" }
    }

    public var term: UInt64
    public var index: UInt64
    public var format: Format

    public init(term: UInt64, index: UInt64, format: Format) {
        (self.term, self.index, self.format) = (term, index, format)
    }

    /// Returns nil if `name` is not a snapshot's.
    public init?(_ name: String) {
        let format: Format
        if name.hasSuffix(Format.kvd.suffix) {
            format = .kvd
        } else if name.hasSuffix(Format.etcd.suffix) {
            format = .etcd
        } else {
            return nil
        }
        // A segment's name has the same numbers.
        let stem = name.dropLast(format.suffix.utf8.count)
        guard let numbers = WALSegmentName("\(stem).wal") else { return nil }
        self.init(term: numbers.sequence, index: numbers.firstIndex, format: format)
    }

    public var description: String {
        "\(WALSegmentName.hexDigits(term))-\(WALSegmentName.hexDigits(index))\(format.suffix)"
    }

    /// Whether a start prefers it to `other`: the later state, and kvd's format for the same one.
    func isNewer(than other: SnapshotName) -> Bool {
        if index != other.index { return index > other.index }
        if term != other.term { return term > other.term }
        return format == .kvd && other.format == .etcd
    }
}

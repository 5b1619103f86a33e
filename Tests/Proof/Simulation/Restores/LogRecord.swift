import Models
import RaftModel

/// What a volume's log has held. Compaction removes nothing here.
struct LogRecord {
    private var entries: [UInt64: (write: Write?, chain: UInt64)] = [:]

    mutating func record(_ new: [Entry]) {
        // Each founder writes the entries of the first term by itself.
        for entry in new where entry.term > 1 {
            var digest = Digest()
            digest.add(chain(at: entry.index - 1))
            digest.add(entry.term)
            entry.data.withUnsafeBytes { digest.add($0) }
            entries[entry.index] = (Write(in: entry.data), digest.value)
        }
    }

    func write(at index: UInt64) -> Write? { entries[index]?.write }

    /// A hash of the entries up to `index`. Equal terms and indices prove nothing among copies.
    func chain(at index: UInt64) -> UInt64 { entries[index]?.chain ?? 0 }
}

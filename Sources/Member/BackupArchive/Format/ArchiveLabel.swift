import Cluster

/// A member has seen that `index` was the last committed entry at the wall time `time`.
package struct TimeStamp: Equatable, Sendable {
    var index: UInt64
    /// Unix nanoseconds.
    var time: Int64
}

/// The head of every `.klog` file, so any part of a folder that survives says where it belongs.
///
///     entryChecksum  departedIndex  n  n × (index, time)  `ClusterHistory.numbers`
struct ArchiveLabel: Equatable {
    /// A file of kvd 0.4.0 has no label.
    var history = ClusterHistory.inherited
    /// In a file without entries, the `Entry.checksum` of the entry at its index; 0 if unknown.
    var entryChecksum: UInt64 = 0
    /// The end of this member's previous folder if its log contradicts that folder, or 0. This
    /// happens when a data dir is replaced by an earlier copy, which keeps the history's name.
    var departedIndex: UInt64 = 0
    /// In ascending order. See `ObservedTimes`.
    var stamps: [TimeStamp] = []

    static let numbersMax = 1 << 16

    var numbers: [UInt64] {
        [entryChecksum, departedIndex, UInt64(stamps.count)]
            + stamps.flatMap { [$0.index, UInt64(clamping: $0.time)] } + history.numbers
    }
}

extension ArchiveLabel {
    init?(numbers: [UInt64]) {
        guard numbers.count >= 3, numbers[2] <= (numbers.count - 3) / 2 else { return nil }
        let end = 3 + 2 * Int(numbers[2])
        guard let history = ClusterHistory(numbers: Array(numbers[end...])) else { return nil }
        let stamps = stride(from: 3, to: end, by: 2).map {
            TimeStamp(index: numbers[$0], time: Int64(clamping: numbers[$0 + 1]))
        }
        self.init(
            history: history, entryChecksum: numbers[0], departedIndex: numbers[1], stamps: stamps)
    }
}

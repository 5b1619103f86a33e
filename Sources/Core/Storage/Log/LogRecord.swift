/// A record of a log. `data` is valid only during the visit.
package struct LogRecord {
    package var segment: WALSegmentName
    /// Offset of its frame in the segment.
    package var offset: Int
    /// Number in its segment, from 1.
    package var number: Int
    package var type: WALRecordType
    /// The crc that the record states.
    package var crc: UInt32
    /// Whether the crc is right and, for a marker, the crc of its batch.
    package var isIntact: Bool
    package var data: UnsafeRawBufferPointer
    /// Size of the whole frame.
    package var frameBytes: Int
    /// The decoded marker, if the record begins a batch.
    package var marker: WALMarker?

    init(_ frame: WALFrame, of segment: WALSegmentName, at offset: Int, number: Int) {
        self.segment = segment
        self.offset = offset
        self.number = number
        type = frame.type
        crc = frame.crc
        isIntact = true
        data = frame.data
        frameBytes = frame.sizeBytes
        marker = frame.type == .crc ? WALMarker.decode(frame.data) : nil
    }
}

/// The result of a `LogScan`.
package struct LogScanSummary: Sendable {
    package struct Segment: Sendable {
        package var name: WALSegmentName
        package var sizeBytes: Int
        /// End of the data. Zeros follow, or old data of a recycled file.
        package var endBytes = 0
        package var recordCount = 0
        package var batchCount = 0
        /// First and last index of its entries.
        package var indices: ClosedRange<UInt64>?
        package var writer = RecoveryReport.Writer.etcd2

        /// Whether kvd had cut the file to its data, which it does before it begins the next one.
        package var isClosed: Bool { writer == .kvd && endBytes == sizeBytes }
        var isOpen: Bool { writer == .kvd && endBytes < sizeBytes }
    }

    /// The segments that were read, in order.
    package var segments: [Segment] = []
    /// The unfinished write that a recovery would cut off.
    package var cut: RecoveryReport.Cut?
    /// The errors that would fail a recovery. The scan continues after each.
    package var damage: [WALError] = []
    /// The errors in `damage` that a copier causes when it reads the open segment up to its end,
    /// and then reads data that were written later.
    package var gaps: [WALError] = []
    /// The errors in `damage` that a copier causes when it reads a segment that is being recycled.
    package var reuses: [WALError] = []
    /// The errors in `damage` for segments that a running server released ahead of the scan. The
    /// log is intact, but the visitor has missed records.
    package var releases: [WALError] = []
    /// Whether the visitor ended the scan.
    package var isCutShort = false
    /// Other files in the log's directory.
    package var ignoredNames: [String] = []

    package init() {}
}

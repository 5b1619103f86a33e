import V3Model
import V3Store

/// Reads the output of `StateEncoder` into a `MemoryEstimate`, and keeps no keys.
package struct StateSurvey {
    package private(set) var estimate = MemoryEstimate()
    /// See `V3View.skipsThrough`.
    package private(set) var skipsThrough: UInt64 = 0
    /// The beginning of an incomplete part.
    private var leftover: [UInt8] = []
    private var skippedCount = StateFormat.magic.count
    private var hasTreeEnded = false
    private var directory: [UInt8] = []
    private var (revision, compactRevision): (Int64, Int64) = (0, -1)
    /// Reads the parts of v3 that take little memory.
    private var rest = V3PartReader(compactRevision: -1, sharing: nil)

    package init() {}

    package mutating func append(_ piece: UnsafeRawBufferPointer) throws {
        // The events of v2's history follow the tree.
        guard !hasTreeEnded else { return estimate.add(bytes: piece.count) }
        var joined = exchange(&leftover, with: [])
        joined += UnsafeRawBufferPointer(rebasing: piece.dropFirst(skippedCount))
        skippedCount = max(0, skippedCount - piece.count)
        var start = 0
        try joined.withUnsafeBytes { bytes in
            while start < bytes.count, !hasTreeEnded {
                var reader = PieceReader(bytes, from: start, isKept: false)
                try readPart(&reader)
                guard !reader.isBad else { throw StateError(code: .badNumber, offsetBytes: 0) }
                if reader.isShort { break }
                start = reader.offset
            }
        }
        joined.removeFirst(start)
        leftover = joined
    }

    private mutating func readPart(_ reader: inout PieceReader) throws {
        guard let part = StateFormat.Part(rawValue: reader.byte()) else { return reader.fail() }
        switch part {
        case .file, .directory: readNode(isFile: part == .file, &reader)
        case .close: directory.removeSubrange((directory.lastIndex(of: UInt8(ascii: "/")) ?? 0)...)
        case .treeEnds: hasTreeEnded = true
        case .v3Begins: compactRevision = reader.zigzag()
        case .version, .deletion:
            let (main, _, bytes) = (revision &+ reader.zigzag(), reader.zigzag(), reader.sized())
            guard reader.isFine else { return }
            revision = main
            estimate.add(
                try KeyValue.decode(bytes), at: main, isDeletion: part == .deletion,
                compactRevision: compactRevision)
        case .lease:
            _ = (reader.zigzag(), reader.zigzag(), reader.zigzag())
            if reader.isFine { estimate.addLease() }
        case .alarm, .user, .role, .sharedLog, .v3Ends:
            guard let view = try rest.read(part, &reader) else { return }
            estimate.advance(to: view.keys.revision)
            skipsThrough = view.skipsThrough
        case .event, .dropped, .statistics, .end: reader.fail()
        }
    }

    private mutating func readNode(isFile: Bool, _ reader: inout PieceReader) {
        let path = directory + [UInt8(ascii: "/")] + reader.sized()
        let valueBytes = isFile ? reader.sized().count : nil
        let (_, _, expiration) = (reader.varint(), reader.zigzag(), reader.zigzag())
        guard reader.isFine else { return }
        estimate.addNode(path, valueBytes: valueBytes, expiration: expiration)
        if !isFile { directory = path }
    }
}

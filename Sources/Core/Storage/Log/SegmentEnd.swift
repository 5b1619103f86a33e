import StorageIO

/// Classifies the end of a segment as clean, torn or damaged. `LogReader` lists the rules.
enum SegmentEnd {
    case clean
    case torn(BadRecord, dataEnd: Int)
    case wrong(
        WALError.Code, offset: Int, recordNumber: Int, goodIndices: ClosedRange<UInt64>?)

    /// `replay` received the records of `scanner`.
    init<Replay: RecordReplay>(
        on stop: SegmentScanner.Stop, of scanner: SegmentScanner, _ replay: Replay,
        isLast: Bool
    ) throws(StorageError) {
        let good = replay.indices
        let number = scanner.recordCount + 1
        let reason: BadRecord
        switch stop {
        case .end where scanner.offset == 0:
            self = .wrong(.emptySegment, offset: 0, recordNumber: 0, goodIndices: good)
            return
        case .end, .enough:
            self = .clean
            return
        case .refused(let code):
            self = .wrong(
                code, offset: scanner.offset, recordNumber: number, goodIndices: good)
            return
        case .bad(let bad): reason = bad
        }
        let tail = try scanner.window.examineTail(at: scanner.offset, sequence: scanner.sequence)
        if tail.dataEnd == 0 {
            self = .wrong(.emptySegment, offset: 0, recordNumber: 0, goodIndices: good)
        } else if tail.dataEnd == scanner.offset, !scanner.isInsideBatch {
            self = .clean
        } else if isLast, try Self.isTorn(reason, tail, scanner) {
            self =
                try Self.isOldData(tail, scanner) ? .clean : .torn(reason, dataEnd: tail.dataEnd)
        } else {
            var walk = replay.silent
            guard case .batch = reason, let bad = try scanner.firstBadRecordOfBatch(&walk) else {
                self = .wrong(
                    .corrupt(reason), offset: scanner.offset, recordNumber: number,
                    goodIndices: good)
                return
            }
            self = .wrong(
                .corrupt(bad.reason), offset: bad.offset, recordNumber: bad.recordNumber,
                goodIndices: walk.indices)
        }
    }

    private static func isTorn(
        _ reason: BadRecord, _ tail: SegmentTail, _ scanner: SegmentScanner
    ) throws(StorageError) -> Bool {
        // A segment gets its name after its head is durable.
        guard scanner.offset > 0 else { return false }
        // The batch is complete, so this is not a torn write. It also has a valid marker, so it
        // cannot be cut in the middle.
        guard !scanner.isInsideBatch else { return false }
        // A later segment has overwritten an unknown number of batches.
        guard !tail.isReused else { return false }
        if scanner.hasMarkers || tail.hasMarker { return tail.durable <= scanner.offset }
        guard try !scanner.intactRecordsFollow() else { return false }
        if case .cutShort = reason { return true }
        guard scanner.hasPadding else { return false }
        return reason == .zeros ? true : try scanner.hasZeroSector()
    }

    /// Whether everything after the stop is old data of a recycled file. It can stay, because
    /// batches without a marker of this segment are never read.
    private static func isOldData(
        _ tail: SegmentTail, _ scanner: SegmentScanner
    ) throws(StorageError) -> Bool {
        guard tail.dataEnd <= scanner.oldDataEnd, !tail.isBegun, !tail.hasMarker else {
            return false
        }
        // A write fills its last sector with zeros. Other bytes there come from a later write to
        // this segment.
        let sectorRest =
            (WALFormat.sectorBytes - scanner.offset % WALFormat.sectorBytes)
            % WALFormat.sectorBytes
        let rest = try scanner.window.bytes(at: scanner.offset, wanted: sectorRest)
        guard rest.prefix(sectorRest).allSatisfy({ $0 == 0 }) else { return false }
        return try !scanner.isAtBrokenMarker()
    }
}

extension SegmentScanner {
    /// Feeds `replay` the rest of the segment, and classifies its end.
    ///
    /// - Parameter reopen: is given if a server may be writing to the segment. A place that seems
    ///   damaged is then read a second time.
    mutating func readToEnd(
        _ replay: inout some RecordReplay, isLast: Bool,
        reopen: (() throws(StorageError) -> SegmentWindow)?
    ) throws(StorageError) -> SegmentEnd {
        var retriedAt = -1
        while true {
            do throws(StorageError) {
                let stop = try run(&replay)
                let end = try SegmentEnd(on: stop, of: self, replay, isLast: isLast)
                if case .refused = stop { return end }
                guard case .wrong = end, reopen != nil, retriedAt != offset else { return end }
            } catch  where error.operation == .read && reopen != nil && retriedAt != offset {
                // The server has cut the segment and begun the next one.
            }
            retriedAt = offset
            if let reopen { window = try reopen() }
        }
    }
}

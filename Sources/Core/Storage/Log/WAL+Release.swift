/// Releases old segments that no kept snapshot needs.
extension WAL {
    /// Releases the entries up to `index`, which is the index of the oldest kept snapshot.
    public func release(through index: UInt64) {
        guard index > releasedIndex else { return }
        releasedIndex = index
        mayRelease = true
    }

    /// Releases all segments that no snapshot needs, regardless of `segmentFilesMax`, and keeps
    /// none for reuse. Call it when the disk is nearly full.
    package func noteShortOfSpace() {
        guard !isShortOfSpace else { return }
        isShortOfSpace = true
        mayRelease = true
    }

    /// Under pressure the log keeps no released segment, as on a disk that is nearly full.
    package func setSpacePressure(_ pressure: SpacePressure) {
        guard pressure != spacePressure else { return }
        (spacePressure, mayRelease) = (pressure, true)
    }

    private var keepsReleased: Bool { !isShortOfSpace && spacePressure == .none }

    /// Returns the segments to release now, or nil. Pass the job's result to `released(_:)`; until
    /// then this returns nil.
    public func nextRelease() -> SegmentRelease<IO>? {
        guard mayRelease, !isReleasing, isOpen else { return nil }
        mayRelease = false
        let count = releasableCount
        let spares = spacePressure == .none ? [] : exchange(&recycled, with: [])
        guard count > 0 || !spares.isEmpty else { return nil }
        isReleasing = true
        return SegmentRelease(
            storage: storage, directory: directory, segments: Array(closed.prefix(count)),
            spares: spares,
            recycledMax: keepsReleased ? max(0, options.recycledSegmentsMax - recycled.count) : 0,
            segmentBytes: options.segmentBytes)
    }

    public func released(_ outcome: SegmentRelease<IO>.Outcome) {
        isReleasing = false
        precondition(
            closed.starts(with: outcome.gone.map(\.segment)), "released what was not the oldest")
        closed.removeFirst(outcome.gone.count)
        recycled += outcome.gone.compactMap(\.recycledPath)
        // The pressure may have risen during the job.
        if spacePressure != .none, !recycled.isEmpty { mayRelease = true }
    }

    private var releasableCount: Int {
        // Reading after a snapshot begins in the last segment that begins at or before its index.
        guard segment.firstIndex > releasedIndex else { return bounded(closed.count) }
        let first = closed.lastIndex { $0.firstIndex <= releasedIndex }
        return bounded(first ?? 0)
    }

    private func bounded(_ count: Int) -> Int {
        guard options.segmentFilesMax > 0 else { return 0 }
        let keptCount = keepsReleased ? options.segmentFilesMax : 1
        return archivedCount(ofOldest: min(count, max(0, closed.count + 1 - keptCount)))
    }
}

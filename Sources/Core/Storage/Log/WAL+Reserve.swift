import StorageIO

/// `reserve.tmp`, which becomes the next segment when the disk is full.
///
/// It gives the member the time to hand over leadership and to answer its clients.
enum ReserveState {
    case missing
    case beingMade
    case ready
}

extension WAL {
    static var reserveName: String { "reserve.tmp" }
    private var reservePath: String { "\(directory)/\(Self.reserveName)" }

    /// Whether the log has its reserve, and the next segment if it needs one.
    package var hasRoom: Bool {
        guard !options.keepsReserve || reserve == .ready else { return false }
        if case .underWay = preparation { return false }
        return !wantsPreparation
    }

    /// Returns the job that makes the reserve, or nil. Pass its success to `reserveMade(_:)`; until
    /// then this returns nil.
    public func nextReserve() -> SegmentPreparation<IO>? {
        guard options.keepsReserve, reserve == .missing, isOpen else { return nil }
        reserve = .beingMade
        return SegmentPreparation(
            storage: storage, path: reservePath, size: .reserve(options.segmentBytes),
            source: .fresh(writesZeros: false))
    }

    public func reserveMade(_ isMade: Bool) { reserve = isMade ? .ready : .missing }

    /// Returns the reserve as the next segment, or nil if there is none.
    func takeReserve(_ error: StorageError) throws(WALError) -> PreparedSegment<IO>? {
        guard reserve == .ready else { return nil }
        reserve = .missing
        noteOutOfSpace?(error)
        return try attempt { () throws(StorageError) in
            let file = try storage.open(reservePath, for: .updating)
            return PreparedSegment(
                file: file, path: reservePath, sizeBytes: try file.sizeBytes(), oldDataEnd: 0)
        }
    }
}

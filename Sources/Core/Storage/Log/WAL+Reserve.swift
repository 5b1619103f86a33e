import StorageIO

/// `reserve.tmp`, which becomes the next segment when the disk is full.
///
/// It gives the member the time to hand over leadership and to answer its clients.
///
/// Under copy-on-write, even a write into the present segment can find no space. The reserve then
/// lends its space piece by piece, and the disk counts as full until the reserve has it back.
enum ReserveState {
    static let pieceBytes = 1 << 20

    case missing
    case beingMade
    case ready
    /// The file is becoming a segment, and still has the name that a new reserve would take.
    case taken
}

extension WAL {
    static var reserveName: String { "reserve.tmp" }
    private var reservePath: String { "\(directory)/\(Self.reserveName)" }

    /// Whether the log has its reserve, and the next segment if it needs one.
    package var hasRoom: Bool {
        guard !options.keepsReserve || reserve == .ready, lentBytes == 0 else { return false }
        if case .underWay = preparation { return false }
        return !wantsPreparation
    }

    /// Returns the job that makes the reserve, or nil. Pass its success to `reserveMade(_:)`; until
    /// then this returns nil.
    public func nextReserve() -> SegmentPreparation<IO>? {
        if lentBytes > 0, isOpen { refillReserve() }
        guard options.keepsReserve, reserve == .missing, isOpen else { return nil }
        reserve = .beingMade
        return SegmentPreparation(
            storage: storage, path: reservePath, size: .reserve(options.segmentBytes),
            source: .reserve)
    }

    public func reserveMade(_ isMade: Bool) { reserve = isMade ? .ready : .missing }

    /// Returns the reserve as the next segment, or nil if there is none.
    func takeReserve(_ error: StorageError) throws(WALError) -> PreparedSegment<IO>? {
        guard reserve == .ready else { return nil }
        // An operator who is short of space may have removed it.
        guard (try? storage.kind(of: reservePath)) != nil else {
            (reserve, lentBytes) = (.missing, 0)
            return nil
        }
        (reserve, lentBytes) = (.taken, 0)
        noteOutOfSpace?(error)
        return try attempt { () throws(StorageError) in
            let file = try storage.open(reservePath, for: .updating)
            return PreparedSegment(
                file: file, path: reservePath, sizeBytes: try file.sizeBytes(), oldDataEnd: 0)
        }
    }

    // MARK: Lending

    /// Frees the last piece of the reserve for a write that found no space. Returns false if there
    /// is none. The rest stays for later writes and restarts, because another program may take all
    /// space that becomes free.
    func lendFromReserve() -> Bool {
        guard reserve == .ready, let file = try? storage.open(reservePath, for: .updating),
            let oldBytes = try? file.sizeBytes()
        else { return false }
        let newBytes = (oldBytes - 1) / ReserveState.pieceBytes * ReserveState.pieceBytes
        guard (try? file.truncate(sizeBytes: newBytes)) != nil else { return false }
        lentBytes += oldBytes - newBytes
        if newBytes == 0 { (reserve, lentBytes) = (.missing, 0) }
        return true
    }

    /// Takes the lent space back if there is free space beyond it.
    private func refillReserve() {
        let free = storage.freeBytes(in: directory).map { $0 - lentBytes }
        guard SegmentSize.reserve(options.segmentBytes).bytes(free: free) != nil,
            let file = try? storage.open(reservePath, for: .creatingIfMissing),
            let oldBytes = try? file.sizeBytes()
        else { return }
        try? file.preallocateInPieces(from: oldBytes, to: oldBytes + lentBytes)
        lentBytes -= ((try? file.sizeBytes()) ?? oldBytes) - oldBytes
    }
}

extension StorageFile {
    /// btrfs frees the blocks of one allocation only together, so each piece gets its own.
    func preallocateInPieces(from oldBytes: Int, to newBytes: Int) throws(StorageError) {
        for start in stride(from: oldBytes, to: newBytes, by: ReserveState.pieceBytes) {
            try preallocate(sizeBytes: min(newBytes, start + ReserveState.pieceBytes))
        }
    }
}

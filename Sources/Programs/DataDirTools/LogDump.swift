import Storage
package import StorageIO

/// `wal`: prints a line for each record of a log, and a summary.
package struct LogDump {
    package enum RecordFilter: String, CaseIterable, Sendable {
        /// All entries, including conf changes.
        case entry
        case state
        case snapshot
        case crc
        case metadata
        case confchange
    }

    package var directory = ""
    package var walDirectory: String?
    package var fromIndex: UInt64?
    package var toIndex: UInt64?
    /// Empty selects all.
    package var types: [RecordFilter] = []
    /// Selects the records whose line or data contains this text.
    package var text: String?
    package var values = ByteText.Limit.bytes(40)
    package var isJSON = false
    package var showsHex = false
    package var showsOnlySummary = false

    package init() {}

    /// Returns false if the log is damaged.
    package func run(
        _ storage: some FileStorage, _ output: Output, _ progress: Progress
    ) throws(DumpError) -> Bool {
        if let fromIndex, let toIndex, fromIndex > toIndex {
            throw .usage("--from-index \(fromIndex) is greater than --to-index \(toIndex).")
        }
        let files = try MemberFiles.find(directory, wal: walDirectory, storage: storage)
        var summary = LogSummary()
        var scan = try progress.readLog(
            files.walPath, storage, from: fromIndex.map { $0 > 0 ? $0 - 1 : 0 },
            totalBytes: try files.logBytes(storage)
        ) { record in
            let decoded = DecodedRecord(record)
            summary.add(decoded)
            if !showsOnlySummary, isWanted(decoded) { write(decoded, to: output) }
            return !output.isClosed
        }
        progress.end()
        scan.damage.removeAll(where: scan.releases.contains)
        if isJSON {
            output.line(summary.json(scan))
        } else {
            if !showsOnlySummary { output.line("") }
            summary.write(scan, to: output)
        }
        return scan.damage.isEmpty
    }

    private func write(_ decoded: DecodedRecord, to output: Output) {
        if isJSON { return output.line(decoded.json(values, hex: showsHex)) }
        output.line(decoded.text(values))
        guard showsHex else { return }
        for line in decoded.hexLines() { output.line(line) }
    }

    // MARK: Filters

    private func isWanted(_ decoded: DecodedRecord) -> Bool {
        hasWantedType(decoded) && hasWantedIndex(decoded) && hasText(decoded)
    }

    private func hasWantedType(_ decoded: DecodedRecord) -> Bool {
        guard !types.isEmpty else { return true }
        return types.contains { type in
            type == .confchange ? decoded.isConfChange : type.rawValue == decoded.record.type.name
        }
    }

    /// Records without an index are outside every range, unless their type was selected.
    private func hasWantedIndex(_ decoded: DecodedRecord) -> Bool {
        guard fromIndex != nil || toIndex != nil else { return true }
        guard let index = decoded.index else { return !types.isEmpty }
        return index >= fromIndex ?? 0 && index <= toIndex ?? .max
    }

    private func hasText(_ decoded: DecodedRecord) -> Bool {
        guard let text, !text.isEmpty else { return true }
        return decoded.record.data.contains(Array(text.utf8))
            || decoded.text(values).contains(text)
    }
}

extension UnsafeRawBufferPointer {
    fileprivate func contains(_ pattern: [UInt8]) -> Bool {
        guard let first = pattern.first, pattern.count <= count else { return false }
        for start in 0...(count - pattern.count)
        where self[start] == first && self[start..<(start + pattern.count)].elementsEqual(pattern) {
            return true
        }
        return false
    }
}

package import Cluster
package import StorageIO

/// `member/history`: a line with the member's `HistoryClaim`, and one with its CRC-32C in hex.
///
/// Log and snapshots have the history, too. The file adds the tags of dirs, and keeps the name if a
/// snapshot comes from a leader that knows no names.
package struct HistoryFile<IO: FileStorage>: Sendable {
    private static var bytesMax: Int { 32 << 10 }

    package let path: String
    private let storage: IO

    package init(in memberPath: String, storage: IO) {
        (path, self.storage) = ("\(memberPath)/history", storage)
    }

    func exists() throws(StorageError) -> Bool { try storage.kind(of: path) != nil }

    /// Returns nil if the file is missing or damaged.
    package func read() throws(StorageError) -> HistoryClaim? {
        guard try exists() else { return nil }
        let file = try storage.open(path, for: .reading)
        guard try file.sizeBytes() <= Self.bytesMax else { return nil }
        let lines = String(decoding: try file.readAll(), as: UTF8.self)
            .split(whereSeparator: \.isNewline)
        guard lines.count == 2, lines[1] == Self.checksum(of: lines[0]) else { return nil }
        return HistoryClaim(text: lines[0])
    }

    /// Replaces the file, durably. A crash leaves either the old or the new one.
    package func save(_ claim: HistoryClaim) throws(StorageError) {
        let line = claim.text
        try storage.replaceText(at: path, with: "\(line)\n\(Self.checksum(of: line))\n")
    }

    package func remove() throws(StorageError) {
        guard try exists() else { return }
        try storage.remove(path)
        try storage.syncDirectory(parentPath(of: path))
    }

    private static func checksum(of line: some StringProtocol) -> String {
        String(CRC32C.of(Array(line.utf8)), radix: 16)
    }
}

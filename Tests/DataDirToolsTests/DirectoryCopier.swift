import Platform
import Storage
import StorageIO

/// Copies the dir of a running member file by file in a random order, each from front to back.
struct DirectoryCopier {
    enum Tool: CaseIterable {
        /// Lists each directory when it gets there, and reads each file to its end.
        case cp
        /// Takes the size first, and fills a file that has shrunk with zeros.
        case tar
        /// Lists all directories first.
        case rsync
        /// `cp`, and then `cp -n` for the files that have come since.
        case twoPasses
    }

    private let member: WritingMember
    private let tool: Tool
    private var random: SplitMix64
    /// The chance that the member does something between two calls of the copier.
    private let busyPercent: Int
    private(set) var files: [String: [UInt8]] = [:]
    /// Whether the member removed a segment or a snapshot before the copier had all of it.
    private(set) var hasMissedFile = false

    init(_ member: WritingMember, _ tool: Tool, seed: UInt64, busyPercent: Int) {
        (self.member, self.tool, self.busyPercent) = (member, tool, busyPercent)
        random = SplitMix64(seed: seed)
    }

    mutating func run() throws {
        let top = member.directory.memberPath
        guard tool != .rsync else {
            for path in try listAll(top) { try copyFile(path) }
            return
        }
        try copyDirectory(top)
        if tool == .twoPasses { try copyDirectory(top) }
    }

    private mutating func pause() throws {
        while random.chance(percent: busyPercent) { try member.step(&random) }
    }

    private mutating func list(_ directory: String) throws -> [String] {
        try pause()
        var paths = try member.storage.list(directory).map { "\(directory)/\($0)" }
        for place in paths.indices { paths.swapAt(place, random.below(place + 1)) }
        return paths
    }

    private mutating func listAll(_ directory: String) throws -> [String] {
        var paths: [String] = []
        for path in try list(directory) {
            paths += try member.storage.kind(of: path) == .directory ? listAll(path) : [path]
        }
        return paths
    }

    private mutating func copyDirectory(_ directory: String) throws {
        for path in try list(directory) where files[path] == nil {
            if try member.storage.kind(of: path) == .directory {
                try copyDirectory(path)
            } else {
                try copyFile(path)
            }
        }
    }

    private mutating func copyFile(_ path: String) throws {
        try pause()
        if let file = try? member.storage.open(path, for: .reading) {
            files[path] = try read(file)
        }
        let isGone = try member.storage.kind(of: path) == nil
        if isGone, !path.hasSuffix(".tmp") { hasMissedFile = true }
    }

    private mutating func read(_ file: SimulatedFile) throws -> [UInt8] {
        let size = tool == .tar ? try file.sizeBytes() : Int.max
        var bytes: [UInt8] = []
        while bytes.count < size {
            let count = min(512 * (1 + random.below(8)), size - bytes.count)
            let piece = try file.read(count: count, at: bytes.count)
            bytes += piece
            guard piece.count == count else { break }
            try pause()
            // The writer overtakes the copier, which is rare by chance.
            if file.path == member.end.path, (0..<2048).contains(bytes.count - member.end.offset),
                random.chance(percent: busyPercent)
            {
                for _ in 0..<8 { try member.step(&random) }
            }
        }
        if tool == .tar { bytes += [UInt8](repeating: 0, count: size - bytes.count) }
        return bytes
    }
}

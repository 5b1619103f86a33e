import Foundation
import ProtoWire
import TestSupport

/// Reads recordings of real members. `Fixtures/peer/ANNOTATED.md` describes them.
enum CapturedFiles {
    static let fixtures = Fixture.root

    static func peer(_ name: String) throws -> [UInt8] {
        [UInt8](try Data(contentsOf: fixtures.appending(path: "peer/\(name).bin")))
    }

    static func listing(_ name: String) throws -> [String] {
        let file = fixtures.appending(path: "peer/\(name).listing.txt")
        return try String(contentsOf: file, encoding: .utf8).split(separator: "\n").map(String.init)
    }

    /// Returns the contents of all files that end in `suffix`, from the data dir packed as `name`.
    static func unpacked(_ name: String, suffix: String) throws -> [[UInt8]] {
        let folder = try TemporaryDirectory()
        defer { withExtendedLifetime(folder) {} }
        try Fixture.unpack(name, into: folder)
        let directory = URL(filePath: folder.path)
        let names = try FileManager.default.subpathsOfDirectory(atPath: directory.path)
        return try names.filter { $0.hasSuffix(suffix) }.sorted().map { name in
            [UInt8](try Data(contentsOf: directory.appending(path: name)))
        }
    }
}

/// Splits captured streams into messages. Traps if a stream ends inside a frame, because these
/// files are complete.
struct Cutter {
    private var rest: ArraySlice<UInt8>
    let count: Int

    init(_ bytes: [UInt8]) {
        rest = bytes[...]
        count = bytes.count
    }

    var offset: Int { count - rest.count }
    var isAtEnd: Bool { rest.isEmpty }

    mutating func bytes(_ count: Int) -> [UInt8] {
        precondition(count <= rest.count, "the capture ends inside a frame")
        defer { rest = rest.dropFirst(count) }
        return Array(rest.prefix(count))
    }

    mutating func bigEndian() -> Int { bytes(8).reduce(0) { $0 << 8 | Int($1) } }
    mutating func littleEndian() -> Int { bytes(8).reversed().reduce(0) { $0 << 8 | Int($1) } }
    /// Returns the bytes after their big-endian length.
    mutating func sized() -> [UInt8] { bytes(bigEndian()) }
}

import StorageIO
import Testing

@testable import Storage

@Suite struct LogReplacementTests {
    private static let wal = "/d/member/wal"
    private static let old = log([(0, 0), (1, 10), (2, 20)], filledWith: 1)
    private static let new = log([(0, 0), (1, 10)], filledWith: 2)

    private static func log(_ names: [(UInt64, UInt64)], filledWith byte: UInt8) -> [String:
        [UInt8]]
    {
        Dictionary(
            uniqueKeysWithValues: names.map {
                ("\(WALSegmentName(sequence: $0, firstIndex: $1))", [byte])
            })
    }

    private func write(_ log: [String: [UInt8]], to path: String, _ storage: SimulatedStorage)
        throws
    {
        for (name, bytes) in log.sorted(by: { $0.key < $1.key }) {
            let file = try storage.open("\(path)/\(name)", for: .creating)
            try file.write(bytes, at: 0)
            try file.sync()
        }
        try storage.syncDirectory(path)
    }

    private func replace(_ storage: SimulatedStorage) throws {
        let replacement = LogReplacement(in: Self.wal, tag: "damaged-1", storage: storage)
        try replacement.prepare()
        try write(Self.new, to: replacement.newLogPath, storage)
        try replacement.commit()
    }

    /// Returns the segments that a start finds.
    private func open(_ storage: SimulatedStorage) throws -> [String: [UInt8]] {
        _ = try DataDirectory.open("/d", storage: storage)
        let names = try storage.list(Self.wal).filter { WALSegmentName($0) != nil }
        return Dictionary(
            uniqueKeysWithValues: names.map { ($0, storage.contents(of: "\(Self.wal)/\($0)")) })
    }

    @Test(arguments: UInt64(0)..<8)
    func aPowerFailureInAnyCallLeavesOneWholeLog(seed: UInt64) throws {
        for call in 1...200 {
            let storage = SimulatedStorage(seed: seed)
            try storage.createDirectories(Self.wal)
            try write(Self.old, to: Self.wal, storage)
            storage.inject(StorageFault(nth: call, .powerFailure))
            let isDone = (try? replace(storage)) != nil
            storage.removeFaults()
            storage.crash()
            let found = try open(storage)
            #expect(found == Self.new || (found == Self.old && !isDone), "call \(call)")
            if found == Self.old { try replace(storage) }
            #expect(try open(storage) == Self.new, "call \(call)")
            #expect(try storage.list(Self.wal).count { $0.hasSuffix(".damaged-1") } == 3)
            if isDone { return }
        }
        Issue.record("the replacement does not end")
    }

    @Test func theFileSystemsOwnNamesAreNoLog() throws {
        let storage = SimulatedStorage(seed: 1)
        for path in ["/d/lost+found", "\(Self.wal)/lost+found", "\(Self.wal)/.snapshot"] {
            try storage.createDirectories(path)
        }
        let directory = try DataDirectory.open("/d", storage: storage)
        #expect(try !directory.hasWAL() && directory.unknownNames().isEmpty)
        try write(["0-0.wal.broken": [1]], to: Self.wal, storage)
        #expect(try directory.hasWAL())
    }
}

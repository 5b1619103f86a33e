import Platform
import StorageIO
import Testing

@testable import EtcdFiles

@Suite struct BoltTests {
    private let storage = SimulatedStorage(seed: 1)

    private static func file(_ buckets: [BoltBucket]) -> [UInt8] {
        var writer = BoltWriter(buckets)
        var bytes: [UInt8] = []
        while let piece = writer.next(bytesMin: 10_000) { bytes += piece }
        #expect(bytes.count == writer.sizeBytes)
        return bytes
    }

    private static func records(_ count: Int, valueBytes: (Int) -> Int) -> [BoltBucket.Record] {
        (0..<count).map {
            (
                StoredRevision(main: Int64($0)).encoded,
                [UInt8](repeating: UInt8(truncatingIfNeeded: $0), count: valueBytes($0))
            )
        }
    }

    private func read(
        _ bytes: [UInt8], isReversed: Bool = false
    ) throws(EtcdDatabaseError) -> [[UInt8]] {
        storage.replaceContents(of: "/db", with: bytes)
        let file = try EtcdDatabaseError.disk { () throws(StorageError) in
            try storage.open("/db", for: .reading)
        }
        var found: [[UInt8]] = []
        try BoltFile(file).forEach(in: "b", isReversed: isReversed) { key, value in
            found.append(Array(key) + Array(value))
            return true
        }
        return found
    }

    @Test(arguments: [0, 1, 2, 500]) func recordsOfAnySizeComeBackInOrder(_ count: Int) throws {
        var random = SplitMix64(seed: UInt64(count))
        let records = Self.records(count) { _ in Int(random.next() % (1 << (random.next() % 17))) }
        let bytes = Self.file([BoltBucket("b", records), BoltBucket("a", [([1], [2])])])
        #expect(try read(bytes) == records.map { $0.key + $0.value })
        #expect(try read(bytes, isReversed: true) == records.reversed().map { $0.key + $0.value })
    }

    /// Each record fills a leaf.
    @Test(arguments: [120, 121, 122, 123, 241])
    func everyBranchHasTwoChildren(_ count: Int) throws {
        let bytes = Self.file([BoltBucket("b", Self.records(count) { _ in 17_000 })])
        #expect(try read(bytes).count == count)
        let counts = bytes.withUnsafeBytes { bytes in
            stride(from: 8192, to: bytes.count, by: 4096).filter {
                bytes.little(UInt64.self, at: $0) == $0 / 4096
                    && bytes.little(at: $0 + 8) == BoltFormat.branchFlag
            }.map { bytes.little(UInt16.self, at: $0 + 10) }
        }
        #expect(try #require(counts.min()) >= 2)
    }

    @Test func aBranchThatNamesItselfOrALeafTwiceIsDamage() throws {
        let bytes = Self.file([BoltBucket("b", Self.records(2) { _ in 17_000 })])
        // Two leaves of five pages follow the meta pages.
        let secondChild = 12 * 4096 + 16 + 16 + 8
        try #require(bytes[secondChild] == 7)
        for page: UInt8 in [12, 2, 0, 3, 200] {
            var damaged = bytes
            damaged[secondChild] = page
            #expect(throws: EtcdDatabaseError.self) { try read(damaged) }
        }
    }

    @Test func damagedStructureNeverYieldsMoreThanTheFileHas() {
        let bytes = Self.file([BoltBucket("b", Self.records(12) { _ in 3000 })])
        var (random, errorCount) = (SplitMix64(seed: 7), 0)
        for _ in 0..<1500 {
            var damaged = bytes
            let page = Int(random.next() % UInt64(bytes.count / 4096))
            let offset = page * 4096 + Int(random.next() % 64)
            damaged[offset] = UInt8(truncatingIfNeeded: random.next())
            guard let found = try? read(damaged) else {
                errorCount += 1
                continue
            }
            #expect(found.reduce(0) { $0 + $1.count } <= bytes.count)
        }
        #expect(errorCount > 100)
    }
}

import Platform
import StorageIO
import Testing

@testable import Storage

@Suite struct SnapshotBlockTests {
    private static let block = LZ4Frame.blockBytes

    /// Decompresses the last block first, to show that none depends on another.
    private func read(_ bytes: [UInt8]) throws -> [UInt8] {
        let storage = SimulatedStorage(seed: 1)
        storage.replaceContents(of: "/x.ksnap", with: bytes)
        let reader = try SnapshotReader("/x.ksnap", storage: storage)
        var (blocks, block) = ([StoredBlock](), StoredBlock())
        while try reader.readBlock(into: &block) { blocks.append(block) }
        let decompression = BlockDecompression(path: reader.path)
        var state: [UInt8] = []
        for block in blocks.reversed() {
            decompression.block = block
            decompression.run()
            state.insert(contentsOf: try decompression.output(), at: 0)
        }
        try reader.finishBlocks(stateBytes: state.count)
        // A receiver verifies what its body has not read.
        #expect(try reader.next() == nil)
        return state
    }

    @Test(arguments: [0, 1, block - 1, block, block + 1, 5 * block + 17])
    func readsBackTheState(_ count: Int) throws {
        let state = SnapshotFixture.state(count)
        #expect(try read(SnapshotFixture.bytes(state)) == state)
    }

    @Test func readsBlocksThatDoNotCompress() throws {
        var random = SplitMix64(seed: 1)
        let state = (0..<2 * Self.block + 5).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        let bytes = try SnapshotFixture.bytes(state)
        #expect(bytes.count > state.count)
        #expect(try read(bytes) == state)
    }

    @Test func detectsEveryFlippedBit() throws {
        let bytes = try SnapshotFixture.bytes(SnapshotFixture.state(1200))
        for position in SnapshotFixture.header().sizeBytes..<bytes.count {
            for bit in 0..<8 as Range<UInt8> {
                var damaged = bytes
                damaged[position] ^= 1 << bit
                let error = #expect(throws: SnapshotError.self) { try read(damaged) }
                #expect(error?.isDamage == true, "bit \(bit) of byte \(position)")
            }
        }
    }

    /// No writer makes one, and a file full of them would be much work for no state.
    @Test func refusesAnEmptyBlock() {
        let decompression = BlockDecompression(path: "x.ksnap")
        // Its length, a token without literals, and the token's checksum.
        decompression.block.memory = [1, 0, 0, 0, 0, 0x3e, 0xb0, 0x65, 0xcf]
        decompression.block.count = 9
        decompression.run()
        let error = #expect(throws: SnapshotError.self) { try decompression.output() }
        #expect(error?.code == .damaged(.frame("a block is empty or too large")))
    }

    @Test func namesTheOffsetOfTheDamagedBlock() throws {
        var bytes = try SnapshotFixture.bytes(SnapshotFixture.state(3 * Self.block))
        let first = SnapshotFixture.header().sizeBytes + LZ4Frame.head.count
        let firstBytes = bytes.withUnsafeBytes { LZ4Frame.storedBytes(ofBlock: $0.u32(first)) }
        let second = first + (try #require(firstBytes))
        bytes[second + 1000] ^= 1
        let error = #expect(throws: SnapshotError.self) { try read(bytes) }
        #expect(error?.offsetBytes == second)
        #expect(error?.code == .damaged(.frame("ERROR_blockChecksum_invalid")))
    }
}

import EtcdFiles
import Platform
import RaftModel
import StateMachine
import TestTraits
import Testing
import V2Store

/// Exports random states in etcd's format, and damages the bytes.
@Suite struct DamagedEtcdSnapshotTests {
    @Test func everyTruncationAndFlippedByteIsRefused() throws {
        let state = RandomState.make(seed: 4, commands: 60)
        let bytes = EtcdSnapshot.encode(state.image())
        for count in stride(from: 0, to: bytes.count, by: 7) {
            #expect(throws: EtcdSnapshotError.self) {
                try EtcdSnapshot.decode(Array(bytes.prefix(count)))
            }
        }
        for offset in stride(from: 0, to: bytes.count, by: 11) {
            var damaged = bytes
            damaged[offset] ^= 0x20
            #expect(throws: EtcdSnapshotError.self, "byte \(offset)") {
                try EtcdSnapshot.decode(damaged)
            }
        }
    }

    /// The JSON in a message has no checksum, so it may contain anything.
    @Test(.long) func hostileJSONNeverTraps() throws {
        let json = EtcdSnapshot.encodeStore(RandomState.make(seed: 9, commands: 80).image())
        var random = SplitMix64(seed: 11)
        let metadata = SnapshotMetadata(index: 5, term: 1)
        for _ in campaign(of: 4000) {
            var damaged = json
            for _ in 0...random.below(3) {
                // The rest is mostly nulls of the event history.
                let offset = random.below(min(damaged.count, 6000))
                switch random.below(3) {
                case 0: damaged[offset] = UInt8(32 + random.below(96))
                case 1:
                    damaged.removeSubrange(offset..<min(damaged.count, offset + random.below(9)))
                default: damaged.insert(UInt8(32 + random.below(96)), at: offset)
                }
            }
            let image = try? damaged.withUnsafeBytes {
                try EtcdSnapshot.decodeStore($0, metadata)
            }
            if let image { #expect(image.contentHash == image.store.recomputedHash()) }
        }
    }
}

import Platform
import RaftModel
import Testing
import V2Store
import V3Model
import V3Store

@testable import StateMachine

/// A decoder with a pool gives the same states and refusals as one without.
@Suite struct PooledDecodingTests {
    /// Overwrites its bytes at its end, so that a job that reads them too late gets others.
    private final class Piece {
        let bytes: UnsafeMutableRawBufferPointer

        init(_ content: ArraySlice<UInt8>) {
            bytes = .allocate(byteCount: content.count, alignment: 1)
            bytes.copyBytes(from: content)
        }

        deinit {
            bytes.initializeMemory(as: UInt8.self, repeating: 0xee)
            bytes.deallocate()
        }
    }

    private func decode(
        _ bytes: [UInt8], pieces: Int, on pool: WorkerPool?, sharing earlier: ReadView? = nil
    ) throws(StateError) -> StateImage {
        var decoder = StateDecoder(sharing: earlier, pool: pool)
        for start in stride(from: 0, to: bytes.count, by: pieces) {
            let piece = Piece(bytes[start...].prefix(pieces))
            try decoder.append(UnsafeRawBufferPointer(piece.bytes), keptBy: piece)
            withExtendedLifetime(piece) {}
        }
        return try decoder.finish(index: 1, term: 1, confState: ConfState(), clusterTime: 0)
    }

    private func apply(_ proposal: Proposal, to state: MemberState) {
        let entry = Entry(term: 3, index: state.appliedIndex + 1, data: proposal.entryData(id: 7))
        _ = state.apply(entry, monotonic: 0, wall: 0)
    }

    /// Writes keys of v3 with leases and deletions, on both sides of a compaction.
    private func writeV3(_ count: Int, to state: MemberState, seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var commands = [V3Command.leaseGrant(LeaseGrantRequest(ttl: 60, id: 1))]
        for _ in 0..<count {
            let key = Array("/registry/pods/\(random.below(count / 2))".utf8)
            let value = [UInt8](repeating: UInt8(random.below(256)), count: random.below(90))
            commands.append(
                random.below(6) == 0
                    ? .deleteRange(DeleteRangeRequest(key: key))
                    : .put(PutRequest(key: key, value: value, lease: Int64(random.below(2)))))
        }
        commands.append(.compaction(CompactionRequest(revision: Int64(count / 2))))
        apply(Proposal(.v3Switch), to: state)
        for command in commands { apply(Proposal(.v3(V3Entry(command))), to: state) }
    }

    private func randomState(seed: UInt64, commands: Int) -> MemberState {
        let state = RandomState.make(seed: seed, commands: commands)
        writeV3(commands, to: state, seed: seed)
        return state
    }

    /// The sums of directories show only when they are removed.
    private func hashesWhileRemoving(_ image: StateImage) -> [UInt64] {
        let state = MemberState()
        state.restore(image, monotonic: 0)
        let names = ["a", "b", "_c", "dd", "eee"]
        let paths = names.flatMap { top in names.map { "/1/\(top)/\($0)" } + ["/1/\(top)"] }
        return paths.map { path in
            var request = Request(method: .delete, path: Array(path.utf8))
            request.recursive = true
            let entry = Entry(term: 3, index: state.appliedIndex + 1, data: request.encoded())
            _ = state.apply(entry, monotonic: 0, wall: 0)
            return state.v2Store.contentHash
        }
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>, [0, 1, 5])
    func decodesWhatWasEncoded(seed: UInt64, threadCount: Int) throws {
        let image = randomState(seed: seed, commands: 1200).image()
        let (bytes, hashes) = (StateEncoder.bytes(image), hashesWhileRemoving(image))
        let pool = WorkerPool(named: "test", threadCount: threadCount)
        for pieces in [bytes.count, 4096, 300, 37] {
            let decoded = try decode(bytes, pieces: pieces, on: pool)
            #expect(StateEncoder.bytes(decoded) == bytes, "in pieces of \(pieces)")
            #expect(decoded.contentHash == image.contentHash)
            #expect(decoded.v3.keys.keys(ofLease: 1) == image.v3.keys.keys(ofLease: 1))
            #expect(hashesWhileRemoving(decoded) == hashes)
        }
    }

    @Test func sharesTheValuesOfAnEarlierState() throws {
        let state = randomState(seed: 4, commands: 400)
        let earlier = state.readView
        var random = RandomState(seed: 5)
        for _ in 0..<50 { random.step(state) }
        let bytes = StateEncoder.bytes(state.image())
        let pool = WorkerPool(named: "test", threadCount: 2)
        let decoded = try decode(bytes, pieces: 500, on: pool, sharing: earlier)
        #expect(StateEncoder.bytes(decoded) == bytes && decoded.contentHash == state.contentHash)
        let places = [earlier.v3, decoded.v3].map { view in
            view.keys.keys(in: KeyRange(prefix: [0x2f]), at: 0).map { kv in
                kv.bytes.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) }
            }
        }
        #expect(places[0] == places[1] && !places[0].isEmpty)
    }

    /// A refusal also drops the tree while jobs are still writing into it.
    @Test func refusesTheSameDamage() {
        let bytes = StateEncoder.bytes(randomState(seed: 6, commands: 100).image())
        let pool = WorkerPool(named: "test", threadCount: 3)
        var random = SplitMix64(seed: 7)
        var refusedCount = 0
        for _ in 0..<1500 {
            var damaged = bytes
            damaged[random.below(damaged.count)] ^= 1 << UInt8(random.below(8))
            let alone = try? decode(damaged, pieces: 400, on: nil)
            let pooled = try? decode(damaged, pieces: 400, on: pool)
            #expect(pooled?.contentHash == alone?.contentHash)
            if alone == nil { refusedCount += 1 }
        }
        #expect((100..<1400).contains(refusedCount))
    }
}

import Platform
import RaftModel
import Testing
import V3Model
import V3Store

@testable import StateMachine

@Suite struct V3StateTests {
    private func put(_ key: String, _ value: String = "v", lease: Int64 = 0) -> V3Command {
        .put(PutRequest(key: Array(key.utf8), value: Array(value.utf8), lease: lease))
    }

    @discardableResult
    private func apply(_ data: [UInt8], to state: MemberState) -> Applied {
        state.apply(
            Entry(term: 1, index: state.appliedIndex + 1, data: data), monotonic: 0, wall: 0)
    }

    private func apply(_ command: V3Command, to state: MemberState) {
        apply(Proposal(.v3(V3Entry(command))).entryData(id: 7), to: state)
    }

    private func switchedOn() -> MemberState {
        let state = MemberState()
        apply(Proposal(.v3Switch).entryData(id: 300), to: state)
        return state
    }

    private func step(_ state: MemberState, _ random: inout SplitMix64) {
        let (key, number) = ("k\(random.next() % 20)", Int64(random.next() % 4))
        let (name, revision) = ("n\(number)", state.v3.view.keys.revision)
        let command: V3Command =
            switch random.next() % 16 {
            case 0: .deleteRange(DeleteRangeRequest(key: Array(key.utf8), rangeEnd: [0x6b, 0x35]))
            case 1: .leaseGrant(LeaseGrantRequest(ttl: 60, id: number + 1))
            case 2: .leaseRevoke(LeaseRevokeRequest(id: number + 1))
            case 3: .compaction(CompactionRequest(revision: revision - 8 * number))
            case 4: .auth(.roleAdd(AuthRoleAddRequest(name: name)))
            case 5: .auth(.userAdd(.init(name: name, options: UserAddOptions(noPassword: true))))
            case 6: .auth(.userGrantRole(AuthUserGrantRoleRequest(user: name, role: "n1")))
            default: put(key, "\(random.next())", lease: number)
            }
        apply(command, to: state)
    }

    private func randomState(seed: UInt64) -> MemberState {
        var random = SplitMix64(seed: seed)
        let state = switchedOn()
        for _ in 0..<300 { step(state, &random) }
        apply(.alarm(AlarmRequest(action: .activate, memberID: 1, alarm: .noSpace)), to: state)
        return state
    }

    private func feed(_ bytes: [UInt8], pieces: Int, to decoder: inout StateDecoder) throws {
        for start in stride(from: 0, to: bytes.count, by: pieces) {
            try bytes[start...].prefix(pieces).withUnsafeBytes { try decoder.append($0) }
        }
    }

    private func decode(
        _ bytes: [UInt8], pieces: Int = 1 << 20, of image: StateImage, sharing: ReadView? = nil
    ) throws -> StateImage {
        var decoder = StateDecoder(sharing: sharing)
        try feed(bytes, pieces: pieces, to: &decoder)
        return try decoder.finish(
            index: image.index, term: image.term, confState: image.confState, clusterTime: 0)
    }

    private func compare(_ bytes: [UInt8], pieces: Int = 1 << 20, with image: StateImage) throws {
        var decoder = StateDecoder.comparing(with: image)
        try feed(bytes, pieces: pieces, to: &decoder)
        try decoder.finishComparison()
    }

    @Test func entriesOfEtcdBeforeTheSwitchChangeNothing() {
        let state = MemberState()
        let (hash, bytes) = (state.contentHash, StateEncoder.bytes(state.image()))
        apply(put("a"), to: state)
        #expect(state.appliedIndex == 1 && !state.v3.isOn)
        #expect(state.contentHash == hash && StateEncoder.bytes(state.image()) == bytes)
        apply(Proposal(.v3Switch).entryData(id: 1), to: state)
        #expect(state.contentHash != hash)
        apply(put("a"), to: state)
        #expect(state.readView.v3.keys.revision == 2)
    }

    @Test func aCommandOfALaterVersionIsNotSkipped() {
        let state = switchedOn()
        let header = V3Entry(header: RequestHeader(id: 1), command: .other).encoded()
        guard case .unknown(let problem) = apply([0x62, 0] + header, to: state) else {
            Issue.record("it was applied")
            return
        }
        #expect(problem.contains("field 12") && state.appliedIndex == 1)
    }

    @Test func watchersGetWhatTheSameTurnCompacts() {
        let state = switchedOn()
        for command in [put("a"), put("a"), .compaction(CompactionRequest(revision: 3)), put("a")] {
            apply(command, to: state)
        }
        var changes = StateChanges()
        state.moveChanges(into: &changes)
        apply(put("a"), to: state)
        state.moveChanges(into: &changes)
        #expect(
            changes.v3Histories.map { [$0.compactRevision, $0.revision] } == [[-1, 3], [3, 5]])
    }

    @Test func waitingVersionsAreMergedUpToEachCompaction() {
        let state = switchedOn()
        var waiting = WaitingChanges()
        func turns(_ commands: [V3Command]) -> [[Int64]] {
            for command in commands {
                apply(command, to: state)
                var changes = StateChanges()
                state.moveChanges(into: &changes)
                _ = waiting.merge(WaitingChanges(taking: &changes))
                #expect(changes.isEmpty)
            }
            var delivered = StateChanges()
            waiting.complete(&delivered)
            return delivered.v3Histories.map { [$0.compactRevision, $0.revision] }
        }
        func compaction(_ revision: Int64) -> V3Command {
            .compaction(CompactionRequest(revision: revision))
        }
        #expect(turns(Array(repeating: put("a"), count: 50)) == [[-1, 51]])
        #expect(turns([compaction(51), put("a"), put("a")]) == [[-1, 51], [51, 53]])
        let many = turns((53..<93).flatMap { [compaction($0), put("a")] })
        #expect(many == (Int64(77)..<93).map { [$0, $0 + 1] })
    }

    @Test(arguments: 1...6 as ClosedRange<UInt64>)
    func aRestoredStateContinuesEqually(seed: UInt64) throws {
        let state = randomState(seed: seed)
        let (image, bytes) = (state.image(), StateEncoder.bytes(state.image()))
        for pieces in [37, 1] {
            #expect(try StateEncoder.bytes(decode(bytes, pieces: pieces, of: image)) == bytes)
            try compare(bytes, pieces: pieces, with: image)
        }
        let restored = MemberState()
        restored.restore(try decode(bytes, of: image), monotonic: 0)
        #expect(restored.contentHash == state.contentHash)
        for each in [state, restored] {
            var random = SplitMix64(seed: seed + 100)
            apply(.alarm(AlarmRequest(action: .deactivate, memberID: 1, alarm: .noSpace)), to: each)
            for _ in 0..<100 { step(each, &random) }
        }
        while state.v3.tidy() {}
        #expect(restored.contentHash == state.contentHash)
        #expect(StateEncoder.bytes(restored.image()) == StateEncoder.bytes(state.image()))
    }

    @Test func noChangedByteGoesUnnoticed() {
        let image = randomState(seed: 9).image()
        let (bytes, v2Count) = (
            StateEncoder.bytes(image), StateEncoder.bytes(MemberState().image())
        )
        for place in StateFormat.magic.count..<(bytes.count - v2Count.count) {
            var damaged = bytes
            damaged[place] ^= 0x11
            #expect(throws: StateError.self, "byte \(place)") { try compare(damaged, with: image) }
            // Decoding has to end without a trap, whatever it finds.
            _ = try? decode(damaged, of: image)
        }
    }

    @Test func aReceivedStateSharesTheValuesOfTheOldOne() throws {
        let state = switchedOn()
        apply(put("a"), to: state)
        let earlier = state.readView
        apply(put("b"), to: state)
        let image = try decode(
            StateEncoder.bytes(state.image()), of: state.image(), sharing: earlier)
        let places = try [earlier.v3, image.v3].map { view in
            let kv = try #require(view.keys.range(RangeRequest(key: [0x61])).kvs.first)
            return kv.bytes.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) }
        }
        #expect(places[0] == places[1] && image.contentHash == state.contentHash)
    }
}

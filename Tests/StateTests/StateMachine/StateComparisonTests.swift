import Platform
import Cluster
import RaftModel
import StorageIO
import Testing

@testable import V2Store
@testable import StateMachine

/// Compares encoded states with the state, piece by piece.
@Suite struct StateComparisonTests {
    private func compare(
        _ bytes: [UInt8], pieces: Int = .max, with image: StateImage
    ) throws {
        var decoder = StateDecoder.comparing(with: image)
        var start = 0
        while start < bytes.count {
            let end = min(bytes.count, start + min(pieces, bytes.count))
            try bytes[start..<end].withUnsafeBytes { try decoder.append($0) }
            start = end
        }
        try decoder.finishComparison()
    }

    private func decode(_ bytes: [UInt8], of image: StateImage) throws -> StateImage {
        var decoder = StateDecoder()
        try bytes.withUnsafeBytes { try decoder.append($0) }
        return try decoder.finish(
            index: image.index, term: image.term, confState: image.confState,
            clusterTime: image.clusterTime)
    }

    private func image(seed: UInt64, commands: Int, historyEventsMax: Int = 1000) -> StateImage {
        var options = Store.Options()
        options.historyEventsMax = historyEventsMax
        let state = MemberState(options: StateOptions(v2: options))
        var random = RandomState(seed: seed)
        for _ in 0..<commands { random.step(state) }
        return state.image()
    }

    @Test(arguments: Array(1...10) as [UInt64])
    func acceptsTheEncodedState(seed: UInt64) throws {
        for events in [1000, 40] {
            let image = image(seed: seed, commands: 800, historyEventsMax: events)
            #expect((image.eventCount == events) == (events == 40))
            let bytes = StateEncoder.bytes(image)
            for pieces in [Int.max, 4096, 37] { try compare(bytes, pieces: pieces, with: image) }
        }
    }

    /// The comparison makes no copy of a large value.
    @Test func refusesAChangeInALargeValue() throws {
        let (state, value) = (MemberState(), [UInt8](repeating: 0xAB, count: 4000))
        let request = Request(method: .put, path: Array("/1/d/a".utf8), value: value)
        _ = state.apply(Entry(term: 1, index: 1, data: request.encoded()), monotonic: 0, wall: 0)
        let image = state.image()
        var bytes = StateEncoder.bytes(image)
        try compare(bytes, with: image)
        bytes[try #require(bytes.firstRange(of: value)).lowerBound + 2000] = 0
        #expect(throws: StateError.self) { try compare(bytes, with: image) }
    }

    /// The number of waiting watchers is not a part of snapshots.
    @Test func ignoresWaitingWatchers() throws {
        let state = MemberState()
        let path = Array("/1/a".utf8)
        for id in 1...3 as ClosedRange<UInt64> {
            _ = try path.withUnsafeBytes { path in
                try state.v2Store.watch(
                    path, as: WatcherID(id), isRecursive: id > 1, isStream: id > 2, sinceIndex: 0)
            }
        }
        #expect(state.v2Store.statistics.watchers == 3)
        let image = state.image()
        try compare(StateEncoder.bytes(image), with: image)
    }

    @Test(arguments: Array(1...10) as [UInt64])
    func refusesTheStateOneStepEarlierOrLater(seed: UInt64) throws {
        let state = MemberState()
        var random = RandomState(seed: seed)
        for _ in 0..<100 { random.step(state) }
        var last = state.image()
        for _ in 0..<50 {
            random.step(state)
            let next = state.image()
            guard StateEncoder.bytes(last) != StateEncoder.bytes(next) else { continue }
            #expect(throws: StateError.self) { try compare(StateEncoder.bytes(last), with: next) }
            #expect(throws: StateError.self) { try compare(StateEncoder.bytes(next), with: last) }
            last = next
        }
    }

    /// Only a few bits about removed nodes may differ, because no reader uses them.
    @Test func noticesEveryFlippedBit() throws {
        let image = image(seed: 2, commands: 150, historyEventsMax: 30)
        var bytes = StateEncoder.bytes(image)
        var random = SplitMix64(seed: 1)
        let whole = bytes
        var unnoticed = 0
        for place in bytes.indices {
            let bit = UInt8(1) << UInt8(random.below(8))
            bytes[place] ^= bit
            if (try? compare(bytes, with: image)) != nil {
                unnoticed += 1
                let read = try decode(bytes, of: image)
                let isSame = StateEncoder.bytes(read) == whole
                #expect(isSame, "byte \(place)")
            }
            bytes[place] ^= bit
        }
        #expect(unnoticed < whole.count / 100)
        #expect(throws: StateError.self) { try compare(bytes + [0], with: image) }
        #expect(throws: StateError.self) { try compare(bytes.dropLast(), with: image) }
    }

    /// A start would refuse this state, even though it is equal.
    @Test func refusesAnInvalidState() throws {
        let whole = image(seed: 1, commands: 20)
        let nothing = UnsafeRawBufferPointer(start: nil, count: 0)
        let root = Item.directory(name: nothing, Item.Stamp(createdIndex: 0, modifiedIndex: 0))
        let store = StoreImage(
            tree: Tree(root: root, index: 0),
            history: EventHistory(eventsMax: 10, bytesMax: 1000, lastIndex: 0),
            statistics: StoreStatistics())
        var image = whole
        image.store = store
        let error = #expect(throws: StateError.self) {
            try compare(StateEncoder.bytes(image), with: image)
        }
        #expect("\(try #require(error))".contains("there is no directory /0"))
    }
}

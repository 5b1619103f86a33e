import Cluster
import Foundation
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO
import TestSupport
import Testing
import V2Store

@testable import EtcdFiles

@Suite struct EtcdSnapshotTests {
    /// Calls `body` with every `.snap` file in the fixtures of real etcd servers.
    private func snapshots(_ body: (URL, [UInt8]) throws -> Void) throws {
        for name in ["v2.3.8-segments", "v2.3.8-killed", "v2.3.8-cluster3"] {
            try Fixture.unpacked(name) { folder in
                let walk = FileManager.default.enumerator(
                    at: folder, includingPropertiesForKeys: nil)
                while let file = walk?.nextObject() as? URL {
                    guard file.pathExtension == "snap" else { continue }
                    try body(file, Array(Data(contentsOf: file)))
                }
            }
        }
    }

    /// etcd sorts the names before it replaces their bytes that are not UTF-8.
    @Test func readsNamesThatEtcdHasChanged() throws {
        func decode(_ names: [String]) throws -> [String] {
            func directory(_ children: String) -> String { #"{"Children":{\#(children)}}"# }
            let keys = names.enumerated().map { #""\#($1)":{"Value":"\#($0)","Children":null}"# }
            let tree = #""1":\#(directory(keys.joined(separator: ",")))"#
            let json = #"{"Root":\#(directory(#""0":\#(directory("")),\#(tree)"#))}"#
            let image = try Array(json.utf8).withUnsafeBytes {
                try EtcdSnapshot.decodeStore($0, SnapshotMetadata())
            }
            var (walk, values) = (image.store.walk(), [String]())
            while let step = walk.next() {
                guard case .file(let node) = step else { continue }
                values.append(node.withValue { String(decoding: $0, as: UTF8.self) })
            }
            return values
        }
        let names = ["a", #"a\ufffd"#, #"a\ufffd"#, #"\ufffd"#, "\u{E9}", "\u{1F600}", #"\ufffdb"#]
        #expect(try decode(names) == ["0", "2", "4", "3", "6", "5"])
        #expect(throws: EtcdSnapshotError.self) { try decode(["b", "a"]) }
    }

    @Test func theSearchForSuchNamesStaysWithinTheMemoryLimit() {
        let full = MemoryCeiling(bytesMax: 1) { 2 }
        #expect(throws: MemoryShortage.self) {
            try Array(#"{"a":1}"#.utf8).withUnsafeBytes { try ReplacedNames(in: $0, within: full) }
        }
    }

    @Test func readsAndWritesRealSnapshots() throws {
        var (count, exact) = (0, 0)
        try snapshots { file, bytes in
            count += 1
            let image = try EtcdSnapshot.decode(bytes)
            #expect(image.contentHash == image.store.recomputedHash())
            #expect(SnapshotName(file.lastPathComponent)?.index == image.index)
            #expect(SnapshotName(file.lastPathComponent)?.term == image.term)
            #expect(image.confState.members.isEmpty == false)
            let again = try EtcdSnapshot.decode(EtcdSnapshot.encode(image))
            #expect(again.contentHash == image.contentHash)
            #expect(again.store.currentIndex == image.store.currentIndex)
            #expect(again.eventCount == image.eventCount)
            #expect(again.confState == image.confState)
            #expect(StateEncoder.bytes(again) == StateEncoder.bytes(image))
            // Until etcd's event history wraps, the bytes are equal, except for the number of
            // watchers.
            let theirs = Self.withoutWatchers(try Self.store(bytes))
            guard theirs.contains(#""Front":0,"#) else { return }
            exact += 1
            let ours = Self.withoutWatchers(EtcdSnapshot.encodeStore(image))
            let isSame = ours == theirs
            #expect(isSame, "\(file.lastPathComponent)")
        }
        #expect(count > 4 && exact > 3)
    }

    private static func store(_ file: [UInt8]) throws -> [UInt8] {
        let start = try #require(file.firstRange(of: Array(#"{"Root""#.utf8)))
        let end = try #require(file.firstRange(of: Array(#""CurrentVersion":2}"#.utf8)))
        return Array(file[start.lowerBound..<end.upperBound])
    }

    private static func withoutWatchers(_ json: [UInt8]) -> String {
        String(decoding: json, as: UTF8.self)
            .replacing(/"watchers":[0-9]+/, with: "\"watchers\":n")
    }

    @Test func readsTheSnapshotInARecordedMessage() throws {
        let file = Fixture.root.appending(path: "peer/post-msgsnap.bin")
        let bytes = Array(try Data(contentsOf: file))
        let message = try Message.decode(bytes)
        let snapshot = try #require(message.snapshot)
        let image = try snapshot.data.withUnsafeBytes {
            try EtcdSnapshot.decodeStore($0, snapshot.metadata)
        }
        #expect(image.index == snapshot.metadata.index && image.nodeCount > 5)
        let state = MemberState()
        state.restore(image, monotonic: 0)
        #expect(state.membership.members.isEmpty == false)
    }
}

import Foundation
import Platform
import SwiftProtobuf
import TestSupport
import Testing
import V3Model

/// Compares each message of the v3 API with swift-protobuf, which knows only
/// `Fixtures/schema/v3.proto`: as bytes and as JSON, in both directions.
///
/// `v3.pb.swift` is generated as `raft.pb.swift` is; see `SchemaSupport` in `RaftTests`.
@Suite struct V3SchemaTests {
    @Test(arguments: MessagePair.all)
    func randomValuesAreTheSameForBoth(pair: MessagePair) throws {
        var source = RandomJSON(random: SplitMix64(seed: 1))
        for _ in 0..<40 { try agree(pair.own, pair.generated, on: source.object(pair.own)) }
    }

    private func agree<Own: WireMessage, Generated: Message>(
        _: Own.Type, _: Generated.Type, on json: String
    ) throws {
        let (own, generated) = (try Own(json: Array(json.utf8)), try Generated(jsonString: json))
        try #require(try Own.decode(generated.serializedBytes() as [UInt8]) == own, "\(json)")
        try #require(own.encodedSize == own.encoded().count)

        let expected = try withoutEmptyMessages(generated)
        let fromBytes = try Generated(serializedBytes: own.encoded())
        try #require(fromBytes.unknownFields.data.isEmpty)
        try #require(try withoutEmptyMessages(fromBytes) == expected, "\(json)")
        let fromJSON = try Generated(jsonUTF8Bytes: own.json())
        try #require(try withoutEmptyMessages(fromJSON) == expected, "\(json)")
    }

    /// kvd leaves out a header that has only zeros, which no reader tells from an empty one.
    private func withoutEmptyMessages(_ message: some Message) throws -> String {
        var text = try message.jsonString()
        while let empty = text.firstRange(of: /"(header|kv|leader|member|lease)":\{\},?/) {
            text.removeSubrange(empty)
        }
        return text.replacing(",}", with: "}")
    }

    @Test func everyMessageAndFieldIsCompared() throws {
        let folder = Fixture.root.appending(path: "../Sources/State/V3Model").standardized
        var declared: Set<String> = []
        for path in try FileManager.default.subpathsOfDirectory(atPath: folder.path)
        where path.hasSuffix(".swift") {
            let source = try String(contentsOf: folder.appending(path: path), encoding: .utf8)
            let matches = source.matches(of: /package (?:struct|enum) (\w+): [^{]*WireMessage/)
            declared.formUnion(matches.map { String($0.1) })
        }
        #expect(declared == Set(MessagePair.all.map(\.description)))

        let file = Fixture.root.appending(path: "schema/v3.proto")
        let schema = try String(contentsOf: file, encoding: .utf8).components(
            separatedBy: "\nmessage ")
        for pair in MessagePair.all {
            let text = try #require(schema.first { $0.hasPrefix("\(pair) {") })
            let fields = text.matches(of: /(\w+) = (\d+);/).map { "\($0.2) \($0.1)" }
            let own = pair.own.schema.fields.map { "\($0.number) \($0.name)" }
            #expect(fields.sorted() == own.sorted(), "\(pair)")
        }
    }
}

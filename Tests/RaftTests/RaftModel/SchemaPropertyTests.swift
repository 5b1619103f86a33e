import Foundation
import Platform
import RaftModel
import SwiftProtobuf
import Testing

/// Compares our encoders and decoders with swift-protobuf, which only uses
/// `Fixtures/schema/raft.proto`. Both must agree on 4,000 random values of each type, in both
/// directions.
@Suite struct SchemaPropertyTests {
    private static let seeds: [UInt64] = [1, 2, 3, 4]
    private static let valuesPerSeed = 1000

    @Test(arguments: seeds) func entriesMatchProtobuf(_ seed: UInt64) throws {
        try agree(Entry.self, seed)
    }
    @Test(arguments: seeds) func hardStatesMatchProtobuf(_ seed: UInt64) throws {
        try agree(HardState.self, seed)
    }
    @Test(arguments: seeds) func confStatesMatchProtobuf(_ seed: UInt64) throws {
        try agree(ConfState.self, seed)
    }
    @Test(arguments: seeds) func snapshotMetadataMatchesProtobuf(_ seed: UInt64) throws {
        try agree(SnapshotMetadata.self, seed)
    }
    @Test(arguments: seeds) func snapshotsMatchProtobuf(_ seed: UInt64) throws {
        try agree(Snapshot.self, seed)
    }
    @Test(arguments: seeds) func messagesMatchProtobuf(_ seed: UInt64) throws {
        try agree(RaftModel.Message.self, seed)
    }
    @Test(arguments: seeds) func confChangesMatchProtobuf(_ seed: UInt64) throws {
        try agree(ConfChange.self, seed)
    }
    @Test(arguments: seeds) func requestsMatchProtobuf(_ seed: UInt64) throws {
        try agree(Request.self, seed)
    }

    @Test(arguments: seeds) func decodesPackedConfStates(_ seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        for _ in 0..<Self.valuesPerSeed {
            let state = ConfState.random(&random)
            let packed = SchemaPackedConfState.with { $0.members = state.members.map(\.rawValue) }
            let bytes: [UInt8] = try packed.serializedBytes()
            #expect(try ConfState.decode(bytes) == state)
        }
    }

    /// Compares one type in both directions.
    private func agree<T: SchemaValue & RandomValue>(_ type: T.Type, _ seed: UInt64) throws
    where T.Schema: RandomSchema {
        var random = SplitMix64(seed: seed)
        for _ in 0..<Self.valuesPerSeed {
            let value = T.random(&random)
            for dialect in [WireDialect.etcd23, .etcd20] {
                let bytes = value.encoded(dialect)
                #expect(bytes.count == value.encodedSize(dialect))
                #expect(try T.Schema(serializedBytes: bytes) == value.schema(dialect))
                #expect(try T.decode(bytes) == value)
            }
        }
        for _ in 0..<Self.valuesPerSeed {
            let schema = T.Schema(&random)
            let known: [UInt8] = try schema.serializedBytes()
            let bytes = random.unknownFields() + known + random.unknownFields()
            #expect(try T.decode(bytes) == T(schema: schema))
        }
    }
}

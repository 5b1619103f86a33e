/// swift-protobuf's code for `Fixtures/schema/raft.proto`, a second implementation to test
/// `RaftModel`'s encoders and decoders against.
///
/// `raft.pb.swift` is generated. After a change of the schema, regenerate it as below. The build
/// does not, because building the generator takes minutes. It needs Debian's `protobuf-compiler`,
/// and `protoc-gen-swift` built in a package that depends on swift-protobuf 1.39 (`swift build
/// --product protoc-gen-swift`). Run it in the repository's root:
///
///     protoc --plugin=protoc-gen-swift=PATH/.build/debug/protoc-gen-swift \
///         --swift_opt=UseAccessLevelOnImports=true \
///         --swift_out=Tests/RaftTests/Schema --proto_path=Fixtures/schema raft.proto
///
/// The file contains `swift-format-ignore-file`, so the lint skips it.
enum SchemaSupport {}

/// A parser under test, its invariants and its inputs.
package struct FuzzTarget: Sendable {
    /// The name of its folder in `Fixtures/fuzz`.
    package let name: String
    /// A description for lists.
    package let purpose: String
    /// Strings that random mutation would rarely produce.
    package var tokens: [[UInt8]] = []
    /// The limit for inputs. Longer ones are truncated.
    package var inputBytesMax = 4096
    /// How many prefixes of an input are tested at most.
    package var prefixesMax = 512
    /// The target's share of the time.
    package var weight = 1
    /// The memory that the parser may use: per byte of input, and in addition.
    package var memoryPerByte = 64
    package var memoryBytesBeside = 1 << 20
    /// Corrects checksums and the lengths that they cover.
    package var repair: (@Sendable (inout [UInt8]) -> Void)?
    /// Passes the input to the parser. Returns false if the parser refuses it.
    package var check: @Sendable (UnsafeRawBufferPointer) throws -> Bool

    init(
        _ name: String, _ purpose: String, tokens: [String] = [], weight: Int = 1,
        check: @escaping @Sendable (UnsafeRawBufferPointer) throws -> Bool
    ) {
        (self.name, self.purpose, self.check) = (name, purpose, check)
        self.weight = weight
        self.tokens = tokens.map { Array($0.utf8) }
    }

    package static let all: [FuzzTarget] = [
        .wire, .appendStream, .messageStream, .httpRequest, .grpc, .peerRequest, .keysForm,
        .requestTarget, .tokens, .questions,
        .memberJSON, .gatewayJSON, .authJSON, .registryJSON, .dns, .texts, .commandLine, .log,
        .segments, .archive, .configurationFile,
        .marks, .snapshotFile, .state, .apply, .raft, .etcdSnapshot, .etcdStore, .v3Store,
        .etcdLog, .exportFile, .entryFile, .kubernetesValue,
    ]

    package static func named(_ name: String) -> FuzzTarget? {
        (all + planted).first { $0.name == name }
    }
}

/// Throws `finding` unless `holds`.
func require(_ holds: Bool, _ finding: @autoclosure () -> String) throws(FuzzFinding) {
    guard holds else { throw FuzzFinding(finding()) }
}

/// Splits an input into pieces. The input itself determines the offsets, so each run splits it in
/// the same way.
struct InputSplitter {
    private var state: UInt64

    init(of input: UnsafeRawBufferPointer) {
        state = input.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    }

    /// Calls `body` with each piece in order. The pieces' largest size varies from 1 to 256 bytes.
    mutating func forEach<Failure: Error>(
        of input: UnsafeRawBufferPointer,
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Void
    ) throws(Failure) {
        let largest = 1 << Int(next() % 9)
        var start = 0
        while start < input.count {
            let end = min(input.count, start + 1 + Int(next() % UInt64(largest)))
            try body(UnsafeRawBufferPointer(rebasing: input[start..<end]))
            start = end
        }
    }

    private mutating func next() -> UInt64 {
        state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return state >> 33
    }
}

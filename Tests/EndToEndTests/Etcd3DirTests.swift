import ProcessSupport
import Testing

/// Data dirs in which etcd 3 had the v2 API off, or served the v3 API.
@Suite(.serialized) struct Etcd3DirTests {
    private let bench: StartBench

    init() throws { bench = try StartBench() }

    @Test func v3AuthKeepsTheV2APIClosedUnlessAFlagOpensIt() throws {
        let flags = ["--data-dir", try bench.unpack("v3.4.23-v3-auth")]
        try bench.expectRefusal(flags, "v3 auth is on", "set --enable-v2")
        try bench.expectRefusal(flags + ["--enable-v2=false"], "set --enable-v2=true")
        for log in try bench.expectStart(flags + ["--enable-v2"]) {
            #expect(log.contains("protects neither the v2 keys nor /v2/members"), "\(log)")
        }
        try bench.expectRefusal(flags, "v3 auth is on")
    }

    @Test func aDirWithoutV2DataNeedsTheFlagOnce() throws {
        let flags = ["--data-dir", try bench.unpack("v3.4.23-v3-unused")]
        try bench.expectRefusal(flags, "holds no v2 keys", "set --enable-v2")
        for log in try bench.expectStart(flags + ["--enable-v2"]) + bench.expectStart(flags) {
            #expect(!log.contains("v3 keys"), "\(log)")
        }
    }

    @Test func everyStartAndCheckTellsOfV3Keys() throws {
        let flags = ["--data-dir", try bench.unpack("v3.5.16-v2-log-only")]
        for log in try bench.expectStart(flags) + bench.expectStart(flags) {
            #expect(log.contains("holds v3 keys, such as"), "\(log)")
        }
    }
}

import ProcessSupport
import Testing

/// Data dirs in which etcd 3 had the v2 API off, or served the v3 API.
@Suite(.serialized) struct Etcd3DirTests {
    private let bench: StartBench

    init() throws { bench = try StartBench() }

    @Test(arguments: ["v3.4.23-v3-auth", "v3.4.23-v3-unused", "v3.5.16-v2-log-only"])
    func v3DataAreImportedOnceAndWithoutAFlag(_ name: String) throws {
        let flags = ["--data-dir", try bench.unpack(name)]
        let logs = try bench.expectStart(flags)
        #expect(logs.contains { $0.contains("importing the v3 data") }, "\(logs)")
        for log in try logs + bench.expectStart(flags) { #expect(!log.contains("NOT SERVED")) }
    }

    @Test func dataThatAnEarlierKvdHasLeftAreNotServedAndProtectNothing() throws {
        let flags = ["--data-dir", try bench.unpack("v3.4.23-under-kvd")]
        try bench.expectRefusal(flags, "v3 auth is on", "set --enable-v2")
        for log in try bench.expectStart(flags + ["--enable-v2"]) {
            #expect(log.contains("holds v3 keys, such as \"/service/db/leader\""), "\(log)")
            #expect(log.contains("protects neither the v2 keys nor /v2/members"), "\(log)")
            #expect(!log.contains("importing"))
        }
    }
}

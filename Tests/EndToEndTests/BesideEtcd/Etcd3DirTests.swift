import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// Data dirs in which etcd 3 had the v2 API off, or served the v3 API.
@Suite(.long, .serialized) struct Etcd3DirTests {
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

    @Test func v2StaysClosedWhereEtcdAskedForPasswords() throws {
        let flags = ["--data-dir", try bench.unpack("v3.4.23-v3-auth")]
        for (more, status) in [([], 404), (["--enable-v2"], 200)] {
            try bench.expectStart(flags + more) { http in
                let answer = try http.request("GET", "/v2/keys/")
                #expect(answer.status == status)
            }
        }
    }

    @Test func theFirstV3WriteSetsAnUnusedDatabaseAside() throws {
        let path = try bench.unpack("v3.4.23-under-kvd")
        let flags = ["--data-dir", path, "--enable-v2"]
        func databases() throws -> [String] {
            try FileManager.default.contentsOfDirectory(atPath: "\(path)/member/snap")
                .filter { $0.hasPrefix("db") }.sorted()
        }
        try bench.expectStart(flags)
        #expect(try databases() == ["db"])
        try bench.expectStart(flags) { http in
            let answer = try http.request("POST", "/v3/kv/put", form: #"{"key":"YQ=="}"#)
            #expect(answer.status == 200)
        }
        #expect(try databases() == ["db", "db.unused"])
        try bench.expectStart(flags) { http in
            let answer = try http.request("POST", "/v3/kv/range", form: #"{"key":"YQ=="}"#)
            #expect(answer.text.contains(#""count":"1""#))
        }
    }

    /// etcd's guides restore from `snap/db`. Earlier releases of kvd have left it under that name.
    @Test func anImportedDatabaseLosesItsName() throws {
        let path = try bench.unpack("v3.4.23-v3-auth")
        let (files, snap) = (FileManager.default, "\(path)/member/snap")
        let database = files.contents(atPath: "\(snap)/db")
        for _ in 0..<2 {
            try bench.expectStart(["--data-dir", path]) { _ in
                try waitUntil("the new name") { files.fileExists(atPath: "\(snap)/db.imported") }
            }
            #expect(files.contents(atPath: "\(snap)/db.imported") == database)
            #expect(try String(contentsOfFile: "\(snap)/db", encoding: .utf8).hasPrefix("kvd "))
            try files.removeItem(atPath: "\(snap)/db")
            try files.moveItem(atPath: "\(snap)/db.imported", toPath: "\(snap)/db")
        }
    }
}

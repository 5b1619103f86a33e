import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Data dirs, backups and archives of releases open without loss, and go on as those of this one.
///
/// One test at a time, as the members have their old peer URLs.
@Suite(.serialized) struct ReleasedDataDirTests {
    static let commits = ["73b9b07", "467216b", "08357522", "30aaea1b"]
    static let withV3 = ["08357522-v3", "30aaea1b-v3"]
    /// The beginnings of the names of all data dirs, also of those with v3 data.
    static let series = commits + withV3

    @Test(arguments: series, ["stopped", "killed", "log"])
    func opens(commit: String, kind: String) throws {
        let dirs = try ReleasedDataDirs("\(commit)-\(kind)")
        // The second start reads what the first one wrote.
        for _ in 1...2 {
            try dirs.start()
            try dirs.compareLoad()
            try dirs.compareAnswers()
            try dirs.takeSnapshots()
            dirs.kill()
        }
    }

    @Test func aSharedLogOpens() throws { try opens(commit: "30aaea1b-v3", kind: "shared") }

    @Test(arguments: commits) func theFirstV3WriteLeadsToFormat2(commit: String) throws {
        let dirs = try ReleasedDataDirs("\(commit)-killed")
        func call(_ method: String) throws -> String {
            try dirs.client().request("POST", "/v3/kv/\(method)", form: #"{"key":"YQ=="}"#).text
        }
        try dirs.start()
        try waitUntil("the first v3 write") { try call("put").contains("header") }
        // The first restart finds the write in the log, and the second in a snapshot.
        for _ in 1...2 {
            dirs.kill()
            try dirs.start()
            try dirs.compareLoad()
            try dirs.compareAnswers()
            #expect(try call("range").contains(#""count":"1""#))
            try dirs.takeSnapshots()
        }
    }

    @Test(arguments: series.dropFirst()) func aBackupIsRestored(commit: String) throws {
        let dirs = try ReleasedDataDirs("\(commit)-stopped")
        try dirs.restoreBackup()
        try dirs.start()
        try dirs.compareAnswers()
    }

    /// That release served no v2 in the first case, but its backup has no record of it.
    @Test(arguments: zip(["closed", "written"], [401, 200]))
    func aRestoreKeepsTheV2KeysOfEtcdAsTheyWere(kind: String, status: Int) throws {
        let folder = try TemporaryDirectory()
        let setup = try MemberSetup("m1", in: folder, dataDirectory: folder.path("m1"))
        let backup = "\(ProcessSupport.packageFolder.path)/Fixtures/kvd/30aaea1b-v3-\(kind).ksnap"
        let output = try Invocation([
            ProcessSupport.executable("kvd-dump").path, "restore", backup, "--to",
            folder.path("m1"), "--name", "m1", "--initial-cluster", "m1=\(setup.peerURL)",
        ]).output()
        #expect(output.contains("--enable-v2") == (status == 401))
        for (flags, status) in [([], status), (["--enable-v2"], 200)] {
            let member = try setup.start(.otherFlags, adding: flags)
            defer { member.stop(SIGTERM) }
            try member.waitReady()
            let client = try HTTPConnection(port: member.clientPort)
            #expect(try client.request("GET", "/v2/keys/k").status == status)
        }
        withExtendedLifetime(folder) {}
    }

    @Test(arguments: withV3 + ["30aaea1b"]) func anArchiveIsRestored(commit: String) throws {
        let dirs = try ReleasedDataDirs("\(commit)-archive")
        try dirs.restoreArchive()
        try dirs.start()
        try dirs.compareAnswers()
    }

    @Test(arguments: commits) func passwordsAndRightsStay(commit: String) throws {
        let dirs = try ReleasedDataDirs("\(commit)-stopped")
        try dirs.start()
        let (client, anna) = (try dirs.client(), String.basic("anna", "pass:wörd"))
        #expect(try client.request("GET", "/v2/keys/text", headers: anna).status == 200)
        #expect(try client.request("GET", "/v2/keys/empty", headers: anna).status == 401)
    }

    @Test(arguments: withV3) func passwordsAndRightsOfV3Stay(commit: String) throws {
        let dirs = try ReleasedDataDirs("\(commit)-stopped")
        try dirs.start()
        func status(_ key: String, _ password: String) throws -> Int {
            try dirs.client().request(
                "POST", "/v3/kv/range", form: #"{"key":"\#(key.base64)"}"#,
                headers: .basic("anna", password)
            ).status
        }
        #expect(try status("text", "pass:wörd") == 200)
        #expect(try status("empty", "pass:wörd") == 403)
        #expect(try status("text", "oldest") == 401)
    }
}

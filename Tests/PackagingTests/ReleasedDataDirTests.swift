import BlockingHTTP
import ProcessSupport
import Testing

/// Data dirs and backups of released versions open without loss, and go on as those of this one.
///
/// One test at a time, as the members have their old peer URLs.
@Suite(.serialized) struct ReleasedDataDirTests {
    static let commits = ["73b9b07", "467216b"]

    @Test(arguments: commits, ["stopped", "killed", "log"])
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

    @Test func aBackupIsRestored() throws {
        let dirs = try ReleasedDataDirs("467216b-stopped")
        try dirs.restoreBackup()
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
}

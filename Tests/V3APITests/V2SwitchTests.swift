import ProcessSupport
import TestSupport
import Testing

@Suite struct V2SwitchTests {
    @Test func withoutV2OnlyItsRoutesAreGone() throws {
        let server = try KeysCluster(["--enable-v2=false"])
        #expect(try server.keys.put("a") == 2)
        let http = try server.cluster.client(0)
        for path in ["keys/", "members", "machines", "stats/self", "auth/enable"] {
            let answer = try http.request("GET", "/v2/\(path)")
            #expect(answer.status == 404 && answer.text.contains("--enable-v2"), "\(path)")
        }
        for path in ["/version", "/health", "/metrics", "/v2/status"] {
            #expect(try http.request("GET", path).status == 200, "\(path)")
        }
    }
}

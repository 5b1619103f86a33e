import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Scripts and health checks open a connection for each request, for months.
@Suite struct ManyConnectionsTests {
    /// With small stacks, a few thousand connections show what takes 100,000 otherwise.
    @Test(arguments: [0, 1]) func acceptingNeedsNoMoreStackOverTime(port: Int) throws {
        let folder = try TemporaryFolder()
        let ports = try FreePorts.take(2)
        let urls = ports.map { "http://127.0.0.1:\($0)" }
        let member = try KvdProcess(
            executable: URL(fileURLWithPath: "/bin/sh"),
            arguments: [
                "-c", #"ulimit -s 384 && exec "$0" "$@""#, ProcessSupport.executable("kvd").path,
                "--data-dir", folder.path("data"), "--listen-client-urls", urls[0],
                "--advertise-client-urls", urls[0], "--listen-peer-urls", urls[1],
            ], clientPort: ports[0], logPath: folder.path("log"),
            environment: ["SWIFT_BACKTRACE": "enable=no"])
        try member.waitReady()
        let request = Array("GET /version HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n".utf8)
        for _ in 0..<4500 {
            let client = try HTTPConnection(port: ports[port])
            try client.send(request)
            try #require(try client.response().status == 200)
        }
        #expect(member.isRunning)
    }
}

import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Scripts and health checks open a connection for each request, for months.
@Suite struct ManyConnectionsTests {
    /// With small stacks, a few thousand connections show what takes 100,000 otherwise.
    @Test(arguments: [0, 1]) func acceptingNeedsNoMoreStackOverTime(port: Int) throws {
        let folder = try TemporaryDirectory()
        let setup = try MemberSetup(in: folder)
        let shell = [
            "-c", #"ulimit -s 384 && exec "$0" "$@""#, ProcessSupport.executable("kvd").path,
        ]
        let member = try KvdProcess(
            executable: URL(fileURLWithPath: "/bin/sh"), arguments: shell + setup.arguments(),
            clientPort: setup.clientPort, logPath: setup.logPath,
            environment: ["SWIFT_BACKTRACE": "enable=no"])
        try member.waitReady()
        let request = Array("GET /version HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n".utf8)
        for _ in 0..<4500 {
            let client = try HTTPConnection(port: port == 0 ? setup.clientPort : setup.peerPort)
            try client.send(request)
            try #require(try client.response().status == 200)
        }
        #expect(member.isRunning)
    }
}

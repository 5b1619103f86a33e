import Foundation
import NIOCore
import NameLookup
import TestSupport
import Testing

@testable import KvctlCommands

/// `--discovery-srv` of etcdctl, against a name server on loopback.
@Suite struct ServiceRecordsTests {
    /// Looks up the URLs at a server that answers each of the two questions with `answer`.
    ///
    /// - Parameter answer: nil for a port on which no server listens.
    private func urls(
        of domain: String = "a.org", answer: (@Sendable ([UInt8]) -> [UInt8])?
    ) throws -> [String] {
        let port = try FreePorts.take(1)[0]
        if let answer {
            let server = socket(AF_INET, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
            try #require(Socket.bind(server, to: Socket.loopback(port)) == 0)
            Thread.detachNewThread {
                for _ in 0..<2 {
                    var (bytes, from) = ([UInt8](repeating: 0, count: 512), sockaddr())
                    var size = socklen_t(MemoryLayout<sockaddr>.size)
                    let count = recvfrom(server, &bytes, 512, 0, &from, &size)
                    let reply = answer(Array(bytes.prefix(max(0, count))))
                    sendto(server, reply, reply.count, 0, &from, size)
                }
                close(server)
            }
        }
        var settings = ResolverSettings(servers: [try .init(ipAddress: "127.0.0.1", port: port)])
        (settings.attempts, settings.timeout) = (1, .seconds(30))
        return try ServiceRecords.clientURLs(of: domain, settings: settings)
    }

    private func failure(
        of domain: String = "a.org", answer: (@Sendable ([UInt8]) -> [UInt8])?
    ) -> String {
        let error = #expect(throws: ClusterError.self) { try urls(of: domain, answer: answer) }
        return (error?.description ?? "").replacing(/:\d+/, with: ":P")
    }

    @Test func targetsWithTLSComeFirstAndThenByPriority() throws {
        let found = try urls { question in
            var bytes = question
            (bytes[2], bytes[7]) = (0x81, 2)
            for (priority, host) in [(UInt8(2), "m1"), (1, "m2")] {
                // The target ends with a pointer to the domain in the question.
                let name: [UInt8] = [2] + Array(host.utf8) + [0xC0, 18 + question[12]]
                bytes += [0xC0, 12, 0, 33, 0, 1, 0, 0, 0, 9, 0, UInt8(6 + name.count)]
                bytes += [0, priority, 0, 2, 0, 9] + name
            }
            return bytes
        }
        let hosts = ["m2.a.org.:9", "m1.a.org.:9"]
        #expect(found == hosts.map { "https://\($0)" } + hosts.map { "http://\($0)" })
    }

    @Test func errorsHaveTheWordsOfGo() {
        let missing = failure { question in
            var bytes = question
            (bytes[2], bytes[3]) = (0x81, 3)
            return bytes
        }
        #expect(
            missing == "dns lookup errors: lookup _etcd-client-ssl._tcp.a.org on 127.0.0.1:P: no "
                + "such host and lookup _etcd-client._tcp.a.org on 127.0.0.1:P: no such host")
        let refused = "on 127.0.0.1:P: read udp 127.0.0.1:P->127.0.0.1:P: read: connection refused"
        #expect(failure(answer: nil).hasSuffix(refused))
        for invalid in ["a b", String(repeating: "x", count: 64)] {
            #expect(failure(of: invalid, answer: nil).hasSuffix("._tcp.\(invalid): no such host"))
        }
    }
}

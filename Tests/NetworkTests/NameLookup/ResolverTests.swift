import NIOCore
import ProcessSupport
import Testing

@testable import NameLookup

@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct ResolverTests {
    @Test func asksTheSystem() throws {
        let found = try SystemResolver.addresses(of: "localhost", isKnown: false).get()
        #expect(found.ipv4First.first?.ipAddress == "127.0.0.1")
        for host in ["", "localhost\0.test"] {
            let outcome = SystemResolver.addresses(of: host, isKnown: false)
            #expect(outcome == .failure(LookupError(host, .noSuchHost)))
        }
    }

    @Test func everyLineAndAliasOfTheHostsFileCounts() throws {
        let text = "10.0.0.1 a b # c\r\n#10.0.0.1 d\n\n10.0.0.11 e\n\t10.0.0.1\tf\n0::1 g\n10.0.0.1"
        for (ip, names) in [("10.0.0.1", ["a", "b", "f"]), ("::1", ["g"])] {
            let address = try SocketAddress(ipAddress: ip, port: 0)
            #expect(SystemResolver.names(of: address, inHostsFile: text) == names)
        }
    }

    @Test(arguments: [
        ("10.0.1.200", "200.1.0.10.in-addr.arpa"),
        ("fd00::1a", "a.1." + String(repeating: "0.", count: 28) + "d.f.ip6.arpa"),
    ])
    func everyReverseRecordCounts(ip: String, question: String) async throws {
        let server = try await ScriptedDNS.start { request in
            guard let asked = DNSMessage(parsing: request) else { return [] }
            var answer = DNSBytes(id: asked.id, question: asked.question)
            for name in ["a.test", "b.test"] { answer.addPointer(of: question, to: name) }
            return [answer.bytes]
        }
        let names = try await server.ask { try $0.names(of: SocketAddress(ipAddress: ip, port: 0)) }
        #expect(names == ["a.test", "b.test"])
        try await server.stop()
    }
}

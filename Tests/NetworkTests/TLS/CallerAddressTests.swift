import Dispatch
import NIOCore
import NIOPosix
import NameLookup
import ProcessSupport
import Testing

@testable import TLS

@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct CallerAddressTests {
    @Test(arguments: [
        (["hangs.test", "down.test", "own.test"], CallerAddress.Verdict.named),
        (["hangs.test", "*.peers.test"], .named),
        (["other.test", "*.eers.test", "peers.test"], .unnamed),
        (["other.test", "down.test"], .undecided(LookupError("down.test", .failed("down")))),
    ])
    func anyNameThatFitsAdmits(names: [String], verdict: CallerAddress.Verdict) async throws {
        let gate = DispatchGroup()
        gate.enter()
        defer { gate.leave() }
        let addresses = try ["own.test": "10.0.0.1", "other.test": "10.0.0.2"].mapValues {
            try SocketAddress(ipAddress: $0, port: 0)
        }
        let hosts = HostTable { host, _ in
            if host == "hangs.test" { gate.wait() }
            let error = LookupError(host, host == "down.test" ? .failed("down") : .noSuchHost)
            return addresses[host].map { .success([$0]) } ?? .failure(error)
        }
        let caller = CallerAddress(
            text: "10.0.0.1", hosts: hosts,
            reverseNames: LookupTable { _, _ in .success(["m.clients.test", "m.peers.test"]) },
            timeout: .hours(1))
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        // The second call finds the results of the first.
        for _ in 0..<2 { #expect(try await caller.verdict(on: names, loop).get() == verdict) }
    }
}

import Addresses
import NIOCore
import NIOPosix
import Sockets
import Testing

@Suite struct PortProbeTests {
    @Test(arguments: [false, true])
    func aForwarderThatHangsUpIsNoProcess(hangsUp: Bool) async throws {
        // On one loop, a slow machine delays the server and the probe alike.
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let server = try await ServerBootstrap(group: loop).childChannelInitializer { channel in
            hangsUp ? channel.close() : loop.makeSucceededVoidFuture()
        }.bind(host: "127.0.0.1", port: 0).get()
        defer { server.close(promise: nil) }
        let port = try #require(server.localAddress?.port)
        let url = try EndpointURL("http://127.0.0.1:\(port)")
        let finding = try await PortProbe(url, timeout: .seconds(60), on: loop).result.get()
        #expect(finding == (hangsUp ? .closed : .listening))
    }
}

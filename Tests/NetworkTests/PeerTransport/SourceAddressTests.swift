import Addresses
import NIOCore
import NIOPosix
import Sockets
import Testing

@Suite struct SourceAddressTests {
    @Test func aConnectionComesFromTheChosenAddress() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let server = try await ServerBootstrap(group: loop).bind(host: "127.0.0.1", port: 0).get()
        defer { server.close(promise: nil) }
        var security = TransportSecurity()
        security.sourceAddress = try SocketAddress(ipAddress: "127.0.0.2", port: 0)
        let url = try EndpointURL("http://127.0.0.1:\(server.localAddress?.port ?? 0)")
        let dialer = Dialer(eventLoop: loop, security: security, silenceMax: .seconds(5))
        let channel = try await dialer.connect(to: url, timeout: .seconds(30)).get()
        defer { channel.close(promise: nil) }
        #expect(channel.localAddress?.ipAddress == "127.0.0.2")
    }
}

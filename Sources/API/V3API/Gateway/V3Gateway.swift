package import ClientPort
package import GRPCServer
package import NIOCore
package import RouteServer

/// etcd's v3 API as JSON: `POST /v3/kv/put` and so on.
///
///     ClientConnection ──▶ GatewayRoutes ── JSONToWire ──▶ Method, the same as for gRPC
///            ▲                                                  │ send, finish
///            └── MountedResponse ◀── AnswerWriter ◀── GatewayCall ◀┘
///                                     WireToJSON
///
/// A request is read whole before its call starts, so a stream's requests are all in its body.
package struct V3Gateway: MountedAPI {
    package typealias CommonName = @Sendable (any Channel) -> String?

    /// Clients choose `/v3alpha/` while `/version` names an etcd 2.
    package let pathPrefixes = ["/v3/", "/v3beta/", "/v3alpha/"]
    /// Base64 takes a third more than the message, and the rest is for names and white space.
    package var bodyBytesMax: Int { 2 * messageBytesMax }

    let messageBytesMax: Int
    let commonName: CommonName?
    let memory: Budget
    private let methods: @Sendable (ClientLoop) -> [String: Method]

    /// - Parameters:
    ///   - messageBytesMax: the limit of a request as protobuf.
    ///   - commonName: returns the name in a client's certificate; nil if it stands for no user.
    ///   - memory: pays for the requests and for the responses that clients have not taken.
    ///   - methods: returns the services of a loop, by their gRPC paths.
    package init(
        messageBytesMax: Int, commonName: CommonName?, memory: Budget = .requestMemory,
        methods: @escaping @Sendable (ClientLoop) -> [String: Method]
    ) {
        (self.messageBytesMax, self.commonName) = (messageBytesMax, commonName)
        (self.memory, self.methods) = (memory, methods)
    }

    package func makeRoutes(on loop: ClientLoop) -> any MountedRoutes {
        GatewayRoutes(self, methods: methods(loop))
    }
}

package import ClientPort
internal import MemberEngine

/// HTTP/1 as a protocol of a `ClientPort`, with the APIs that it serves.
package final class HTTPProtocol: ClientProtocol {
    /// HTTP/1 has none, so this must be the port's first protocol.
    package let preface: [UInt8] = []

    private let settings: RouteSettings
    private let member: EngineConfiguration
    private let root: any RootAPI
    private let mounted: (any MountedAPI)?

    /// Must be called on the engine's event loop.
    package init(
        for port: ClientPort, _ settings: RouteSettings, root: any RootAPI,
        mounted: (any MountedAPI)? = nil
    ) {
        (self.settings, member) = (settings, port.engine.configuration)
        (self.root, self.mounted) = (root, mounted)
    }

    package func makeService(on loop: ClientLoop) -> any LoopService {
        RouteService(loop, member, settings, root: root.makeRoutes(on: loop), mounted: mounted)
    }

    package func tick(now: Int64) { root.tick(now: now) }
    package func finish() { root.finish() }
}

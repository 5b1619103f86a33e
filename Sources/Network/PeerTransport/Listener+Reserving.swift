internal import Cluster
package import NIOCore

/// A port can be bound before the server can answer on it.
extension Listener {
    /// Accepts the connections that wait in the system's queue, and all later ones.
    package func startAccepting() -> EventLoopFuture<Void> {
        channel.setOption(ChannelOptions.autoRead, value: true)
    }

    /// Returns `setup`, after `secure` if the URL is `https`.
    package func connectionSetup(
        secure: Setup?, _ setup: @escaping Setup
    ) throws(ListenerError) -> Setup {
        guard url.scheme == .https else { return setup }
        guard let secure else { throw ListenerError(.noTLS, url: url) }
        return { channel in
            try secure(channel)
            try setup(channel)
        }
    }
}

package import NIOCore
import TextFormats

extension Channel {
    /// The client's IP address, or `local` on a unix socket.
    package var callerAddress: String { remoteAddress?.ipAddress?.withoutIPv4Mapping ?? "local" }
}

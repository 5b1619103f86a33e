package import ClientPort
import Cluster
package import NIOCore

/// The limits of requests and answers. Those of connections are the port's.
package struct RouteSettings: Sendable {
    /// etcd's limit for a form.
    package static let etcdFormBytesMax = Defaults.formBytesMax

    /// Requests that one connection may have in flight. Beyond that, nothing more is read from it.
    package var inFlightMax = 128
    /// Bytes of answers that may wait for a slow client. Beyond that, no request of the connection
    /// starts. Bytes in the kernel's buffers do not count.
    package var pipelinedBytesMax = 256 << 10
    /// Bytes that may wait for a watcher for any time. With more, its client has to go on reading.
    package var unsentBytesMax = 4 << 20
    /// `--max-request-bytes`, the limit of a form. With etcd's own limit, the error is etcd's, too.
    package var formBytesMax = etcdFormBytesMax
    /// Pays for the requests that are incomplete or wait, and for unsent answers.
    package var requestMemory = Budget.requestMemory
    /// Returns the common name in the certificate of a connection with TLS. nil if such names do
    /// not stand for users.
    package var commonName: (@Sendable (any Channel) -> String?)?

    package init() {}

    /// With more unsent bytes, a connection is not writable.
    var writableBytesMax: Int { min(pipelinedBytesMax, unsentBytesMax) }
}

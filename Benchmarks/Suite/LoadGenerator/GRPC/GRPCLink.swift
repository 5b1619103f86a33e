import NIOCore
import NIOSSL
import TestSupport

/// One connection of a load: its socket, TLS and HTTP/2. Its loss ends the run.
final class GRPCLink {
    let descriptor: Int32
    let session = LinkSession()
    /// Whether epoll reports when the socket takes more.
    var waitsForRoom = false
    var isFlushDue = false

    private let url: String
    private let tunnel: TLSTunnel?
    private var unsent = ByteBuffer()

    var isSecure: Bool { tunnel != nil }
    var hasUnsent: Bool { unsent.readableBytes > 0 }

    /// - Parameter tls: required for an `https` URL.
    init(url: String, tls: NIOSSLContext?) throws(BenchError) {
        self.url = url
        let isSecure = url.hasPrefix("https://")
        do { tunnel = isSecure ? try tls.map(TLSTunnel.init) : nil } catch {
            throw Self.failure(url, "\(error)")
        }
        let endpoint = try Endpoint(url: isSecure ? String(url.dropFirst("https://".count)) : url)
        descriptor = try endpoint.connecting()
    }

    deinit { Socket.close(descriptor) }

    /// Sends what the socket takes.
    func flush() throws(BenchError) {
        if let tunnel {
            var plain = ByteBuffer()
            session.produce(into: &plain)
            do { try tunnel.encrypt(plain, into: &unsent) } catch { throw failure("\(error)") }
        } else {
            session.produce(into: &unsent)
        }
        guard hasUnsent else { return }
        guard let count = unsent.withUnsafeReadableBytes({ Socket.send(descriptor, $0) }) else {
            throw failure("it is refused or lost")
        }
        unsent.moveReaderIndex(forwardBy: count)
        unsent.discardReadBytes()
    }

    /// Reads the socket once. The session then has the calls that are ready.
    func read(using room: UnsafeMutableRawBufferPointer) throws(BenchError) {
        let received = Socket.receive(descriptor, into: room)
        guard received != .nothing else { return }
        guard case .bytes(let count) = received else { throw failure("it is refused or closed") }
        let bytes = UnsafeRawBufferPointer(rebasing: room[..<count])
        var isSound = true
        if let tunnel {
            do { try tunnel.decrypt(bytes) { isSound = isSound && session.receive($0) } } catch {
                throw failure("\(error)")
            }
        } else {
            isSound = session.receive(bytes)
        }
        guard isSound else { throw failure("the server does not speak HTTP/2") }
    }

    func failure(_ reason: String) -> BenchError { Self.failure(url, reason) }

    private static func failure(_ url: String, _ reason: String) -> BenchError {
        BenchError(
            .noConnection(url: url, reason: reason),
            advice: "Give a URL that serves gRPC, and for https:// the files that it demands.")
    }
}

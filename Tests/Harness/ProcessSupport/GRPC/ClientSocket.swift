internal import Glibc

/// A TCP connection to 127.0.0.1 that sends and receives at the same time.
final class ClientSocket {
    private let descriptor: Int32
    var unsent: ArraySlice<UInt8> = []

    init(port: Int) throws(GRPCClientError) {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { throw .system(call: "socket", errno: errno) }
        self.descriptor = descriptor
        var one: Int32 = 1
        setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &one, 4)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(port).bigEndian
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        let code = withUnsafeBytes(of: address) { bytes in
            let start = bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self)
            return connect(descriptor, start, socklen_t(bytes.count)) == 0 ? 0 : errno
        }
        guard code == 0 else { throw .system(call: "connect", errno: code) }
    }

    deinit { close(descriptor) }

    func shutDown() { shutdown(descriptor, Int32(SHUT_RDWR)) }

    /// Sends what the socket takes at once. Drops everything if the server has closed.
    func send() {
        guard !unsent.isEmpty else { return }
        let (count, code) = unsent.withUnsafeBytes {
            (
                Glibc.send(
                    descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT)), errno
            )
        }
        let isBroken = count < 0 && code != EAGAIN && code != EINTR
        unsent = isBroken || count == unsent.count ? [] : unsent.dropFirst(max(0, count))
    }

    /// Waits until input has come or more can be sent. Returns false at the end of the connection.
    func receive(within time: Duration, _ take: (UnsafeRawBufferPointer) -> Void) -> Bool {
        let events = unsent.isEmpty ? POLLIN : POLLIN | POLLOUT
        var query = pollfd(fd: descriptor, events: Int16(events), revents: 0)
        poll(&query, 1, Int32(min(max(0, (time / .milliseconds(1)).rounded(.up)), 1e9)))
        return withUnsafeTemporaryAllocation(byteCount: 256 << 10, alignment: 1) { room in
            let count = recv(descriptor, room.baseAddress, room.count, Int32(MSG_DONTWAIT))
            guard count > 0 else { return count < 0 && (errno == EAGAIN || errno == EINTR) }
            take(UnsafeRawBufferPointer(rebasing: room[..<count]))
            return true
        }
    }
}

internal import Addresses
internal import NIOCore
internal import Glibc

/// The file of a unix socket. It stays behind when its server is killed.
enum SocketFile {
    /// Returns the address to bind, and removes a socket there that no process listens on. etcd
    /// removes any file, which could be a document or the socket of a running server.
    static func prepare(_ path: String, of url: EndpointURL) throws -> SocketAddress {
        let address = try SocketAddress(unixDomainSocketPath: path)
        var status = stat()
        guard lstat(path, &status) == 0 else { return address }
        guard status.st_mode & S_IFMT == S_IFSOCK else {
            throw ListenerError(.notASocket, url: url)
        }
        if isAbandoned(address), unlink(path) != 0, errno != ENOENT {
            throw ListenerError(.bind(errno: errno), url: url)
        }
        return address
    }

    private static func isAbandoned(_ address: SocketAddress) -> Bool {
        let kind = SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
        let descriptor = socket(AF_UNIX, Int32(kind), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return address.withSockAddr { start, size in
            connect(descriptor, start, socklen_t(size)) != 0 && errno == ECONNREFUSED
        }
    }
}

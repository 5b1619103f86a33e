internal import Glibc

/// The system calls on TCP sockets.
package enum Socket {
    package enum Received: Equatable {
        case bytes(Int)
        case nothing
        case ended
        case failed(Int32)
    }

    private static let stream = Int32(SOCK_STREAM.rawValue)
    private static let flags =
        Int32(SOCK_NONBLOCK.rawValue) | Int32(SOCK_CLOEXEC.rawValue)

    /// Starts to connect. The socket becomes writable when it is connected or has failed.
    package static func connecting(to endpoint: Endpoint) throws(BenchError) -> Int32 {
        let descriptor = socket(endpoint.family, stream | flags, 0)
        guard descriptor >= 0 else { throw .system("socket", errno) }
        set(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY)
        let result = endpoint.address.withUnsafeBytes {
            connect(
                descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                socklen_t($0.count))
        }
        let code = errno
        if result != 0, code != EINPROGRESS {
            close(descriptor)
            throw .noConnection(endpoint, errnoText(code))
        }
        return descriptor
    }

    /// Returns the errno of a completed connect, or 0 if it succeeded.
    package static func pendingError(_ descriptor: Int32) -> Int32 {
        var code: Int32 = 0
        var size = socklen_t(MemoryLayout<Int32>.size)
        let result = getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &size)
        return result == 0 ? code : errno
    }

    /// Returns a listening socket and its port.
    package static func listening(at endpoint: Endpoint) throws(BenchError) -> (Int32, port: UInt16)
    {
        let descriptor = socket(endpoint.family, stream | flags, 0)
        guard descriptor >= 0 else { throw .system("socket", errno) }
        set(descriptor, SOL_SOCKET, SO_REUSEADDR)
        let result = endpoint.address.withUnsafeBytes {
            bind(
                descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                socklen_t($0.count))
        }
        guard result == 0, listen(descriptor, 4096) == 0 else {
            let code = errno
            close(descriptor)
            throw .system("listening at \(endpoint.hostAndPort)", code)
        }
        return (descriptor, localPort(descriptor))
    }

    /// Accepts the next connection, or returns nil if there is none.
    package static func accepted(_ listener: Int32) -> Int32? {
        let descriptor = accept(listener, nil, nil)
        guard descriptor >= 0 else { return nil }
        let old = fcntl(descriptor, F_GETFL, 0)
        _ = fcntl(descriptor, F_SETFL, old | O_NONBLOCK)
        set(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY)
        return descriptor
    }

    package static func receive(_ descriptor: Int32, into room: UnsafeMutableRawBufferPointer)
        -> Received
    {
        let count = recv(descriptor, room.baseAddress, room.count, 0)
        if count > 0 { return .bytes(count) }
        if count == 0 { return .ended }
        switch errno {
        case EAGAIN, EINTR: return .nothing
        default: return .failed(errno)
        }
    }

    /// Sends bytes. Returns how many the kernel accepted, or nil if the connection is lost.
    package static func send(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer) -> Int? {
        let count = Glibc.send(descriptor, bytes.baseAddress, bytes.count, Int32(MSG_NOSIGNAL))
        if count >= 0 { return count }
        return errno == EAGAIN || errno == EINTR ? 0 : nil
    }

    package static func close(_ descriptor: Int32) { _ = Glibc.close(descriptor) }

    /// Closes a connection with a reset, which drops unsent data and frees the port at once.
    package static func reset(_ descriptor: Int32) {
        var now = linger(l_onoff: 1, l_linger: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &now, socklen_t(MemoryLayout<linger>.size))
        close(descriptor)
    }

    package static func endInput(_ descriptor: Int32) { shutdown(descriptor, Int32(SHUT_WR)) }

    package static func setReceiveBuffer(_ descriptor: Int32, bytes: Int32) {
        var bytes = bytes
        setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &bytes, socklen_t(MemoryLayout<Int32>.size))
    }

    /// Raises the limit of open files to the hard limit. Failures are ignored, because a later
    /// `socket()` reports them.
    package static func raiseOpenFileLimit() {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return }
        limit.rlim_cur = limit.rlim_max
        _ = setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    }

    private static func set(_ descriptor: Int32, _ level: Int32, _ option: Int32) {
        var one: Int32 = 1
        let result = setsockopt(
            descriptor, level, option, &one, socklen_t(MemoryLayout<Int32>.size))
        assert(result == 0, "setsockopt failed")
    }

    private static func localPort(_ descriptor: Int32) -> UInt16 {
        var storage = sockaddr_storage()
        var size = socklen_t(MemoryLayout<sockaddr_storage>.size)
        return withUnsafeMutablePointer(to: &storage) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                _ = getsockname(descriptor, $0, &size)
            }
            // The port follows the family for IPv4 and IPv6 alike, in network order.
            let offset = MemoryLayout<sa_family_t>.size
            return UnsafeRawPointer(pointer).load(fromByteOffset: offset, as: UInt16.self).bigEndian
        }
    }
}

import Glibc

/// The system calls on TCP sockets. An address is the bytes of a `sockaddr`.
///
/// No descriptor is inherited, because a member that starts later would keep its port open.
package enum Socket {
    package enum Received: Equatable {
        case bytes(Int)
        case nothing
        case ended
        case failed(Int32)
    }

    package static func loopback(_ port: Int, host: String = "127.0.0.1") -> [UInt8] {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(port).bigEndian
        address.sin_addr.s_addr = inet_addr(host)
        return withUnsafeBytes(of: address) { Array($0) }
    }

    // MARK: Opening

    /// Returns a socket for `address` that is neither bound nor connected.
    package static func open(for address: [UInt8], isBlocking: Bool = false) throws(SocketError)
        -> Int32
    {
        let family = address.withUnsafeBytes { $0.loadUnaligned(as: sockaddr.self).sa_family }
        let flags = SOCK_CLOEXEC.rawValue | (isBlocking ? 0 : SOCK_NONBLOCK.rawValue)
        let descriptor = socket(Int32(family), Int32(SOCK_STREAM.rawValue | flags), 0)
        guard descriptor >= 0 else { throw SocketError(call: "socket", code: errno) }
        return descriptor
    }

    /// Returns 0 or the errno.
    package static func bind(_ descriptor: Int32, to address: [UInt8]) -> Int32 {
        call(with: address) { Glibc.bind(descriptor, $0, $1) }
    }

    /// Returns 0 or the errno.
    package static func connect(_ descriptor: Int32, to address: [UInt8]) -> Int32 {
        call(with: address) { Glibc.connect(descriptor, $0, $1) }
    }

    /// Starts to connect. The socket becomes writable when it is connected or has failed.
    package static func connecting(to address: [UInt8]) throws(SocketError) -> Int32 {
        let descriptor = try open(for: address)
        set(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY)
        let code = connect(descriptor, to: address)
        guard code == 0 || code == EINPROGRESS else {
            close(descriptor)
            throw SocketError(call: "connect", code: code)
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

    package static func listening(
        at address: [UInt8], isBlocking: Bool = false, backlog: Int32 = 4096
    ) throws(SocketError) -> Int32 {
        let descriptor = try open(for: address, isBlocking: isBlocking)
        set(descriptor, SOL_SOCKET, SO_REUSEADDR)
        var code = bind(descriptor, to: address)
        if code == 0, Glibc.listen(descriptor, backlog) != 0 { code = errno }
        guard code == 0 else {
            close(descriptor)
            throw SocketError(call: "listen", code: code)
        }
        return descriptor
    }

    /// Listens on a port of loopback, with an `accept` that blocks. 0 takes a free port.
    package static func listen(_ port: Int = 0) throws(SocketError) -> Int32 {
        try listening(at: loopback(port), isBlocking: true)
    }

    /// Whether a server can listen on this port of loopback.
    package static func isFree(_ port: Int) -> Bool {
        guard let descriptor = try? open(for: loopback(port)) else { return false }
        defer { close(descriptor) }
        // A child that starts now keeps this socket for a moment, which must not block the port.
        set(descriptor, SOL_SOCKET, SO_REUSEADDR)
        return bind(descriptor, to: loopback(port)) == 0
    }

    /// Accepts the next connection, or returns nil if there is none.
    package static func accepted(_ listener: Int32) -> Int32? {
        let descriptor = accept(listener, nil, nil)
        guard descriptor >= 0 else { return nil }
        makeNonBlocking(descriptor)
        set(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY)
        return descriptor
    }

    static func makeNonBlocking(_ descriptor: Int32) {
        _ = fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL, 0) | O_NONBLOCK)
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    }

    // MARK: Bytes

    /// Returns whether one of `poll`'s events has come in this time.
    package static func wait(_ descriptor: Int32, for events: Int32, within time: Duration) -> Bool
    {
        let end = ContinuousClock.now + time
        var request = pollfd(fd: descriptor, events: Int16(events), revents: 0)
        while true {
            let milliseconds = ((end - .now) / .milliseconds(1)).rounded(.up)
            let count = poll(&request, 1, Int32(min(max(0, milliseconds), 1e9)))
            if count >= 0 || errno != EINTR { return count > 0 }
        }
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

    /// Sends all of `bytes` on a blocking socket. Returns false if the connection has ended.
    package static func send(_ bytes: [UInt8], to descriptor: Int32) -> Bool {
        var rest = bytes[...]
        while !rest.isEmpty {
            guard let count = rest.withUnsafeBytes({ send(descriptor, $0) }) else { return false }
            rest = rest.dropFirst(count)
        }
        return true
    }

    // MARK: Closing and options

    package static func close(_ descriptor: Int32) { _ = Glibc.close(descriptor) }

    /// Closes a connection with a reset, which drops unsent data and frees the port at once.
    package static func reset(_ descriptor: Int32) {
        var now = linger(l_onoff: 1, l_linger: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &now, socklen_t(MemoryLayout<linger>.size))
        close(descriptor)
    }

    package static func endOutput(_ descriptor: Int32) { shutdown(descriptor, Int32(SHUT_WR)) }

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

    /// Returns 0, or the errno if `body` fails.
    private static func call(
        with address: [UInt8], _ body: (UnsafePointer<sockaddr>?, socklen_t) -> Int32
    ) -> Int32 {
        address.withUnsafeBytes { bytes in
            let start = bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self)
            return body(start, socklen_t(bytes.count)) == 0 ? 0 : errno
        }
    }

    /// The port that the socket is bound to.
    package static func port(of descriptor: Int32) -> Int {
        // IPv6 has its port at the same place, and `getsockname` cuts off the rest.
        var (address, size) = (sockaddr_in(), socklen_t(MemoryLayout<sockaddr_in>.size))
        withUnsafeMutableBytes(of: &address) {
            _ = getsockname(
                descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), &size)
        }
        return Int(address.sin_port.bigEndian)
    }
}

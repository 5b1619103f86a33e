import Glibc

/// The end of the time for one call of `HTTPConnection`.
struct Deadline {
    let timeout: Duration
    private let start = ContinuousClock.now

    init(after timeout: Duration) { self.timeout = timeout }

    var left: Duration { timeout - (.now - start) }
}

/// A TCP connection with a buffer for its input. Each call blocks until its deadline at most.
final class SocketStream {
    private let descriptor: Int32
    private var buffer: [UInt8] = []
    /// The first unread byte in `buffer`.
    private var position = 0
    private(set) var hasEnded = false
    private(set) var wasReset = false

    private static let lineBytesMax = 64 << 10

    /// - Parameter address: the bytes of a `sockaddr`.
    init(address: [UInt8], _ deadline: Deadline) throws(HTTPConnectionError) {
        do { descriptor = try Socket.connecting(to: address) } catch {
            throw .system(call: error.call, errno: error.code)
        }
        guard isReady(for: POLLOUT, deadline) else { throw .timedOut(deadline.timeout) }
        let code = Socket.pendingError(descriptor)
        // A server may respond and reset before this looks. Its response can still be read.
        wasReset = code == ECONNRESET || code == EPIPE
        guard code == 0 || wasReset else { throw .system(call: "connect", errno: code) }
    }

    deinit { close(descriptor) }

    /// `tcpi_data_segs_in`, which glibc's `tcp_info` lacks.
    var receivedSegmentCount: Int {
        var info = [UInt32](repeating: 0, count: 39)
        var size = socklen_t(4 * info.count)
        getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_INFO, &info, &size)
        return Int(info[38])
    }

    // MARK: Output

    /// Drops the rest if the server has closed the connection.
    func send(_ bytes: [UInt8], _ deadline: Deadline) throws(HTTPConnectionError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let (count, code) = rest.withUnsafeBytes {
                (Glibc.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)), errno)
            }
            rest = rest.dropFirst(max(0, count))
            guard count < 0 else { continue }
            if code == ECONNRESET { wasReset = true }
            if code == EPIPE || code == ECONNRESET { return }
            guard code == EAGAIN || code == EINTR else { throw .system(call: "send", errno: code) }
            guard isReady(for: POLLOUT, deadline) else { throw .timedOut(deadline.timeout) }
        }
    }

    func endOutput() { Socket.endOutput(descriptor) }

    // MARK: Input

    /// Whether bytes or the end of the connection are there by the deadline.
    func hasInput(_ deadline: Deadline) -> Bool {
        position < buffer.count || isReady(for: POLLIN, deadline)
    }

    /// Returns the next line with its line feed.
    func line(_ deadline: Deadline) throws(HTTPConnectionError) -> [UInt8] {
        while true {
            let limit = min(buffer.count, position + Self.lineBytesMax)
            if let end = buffer[position..<limit].firstIndex(of: 10) {
                return consume(end + 1 - position)
            }
            guard limit - position < Self.lineBytesMax else { throw .malformed("line without end") }
            guard try receive(deadline) else { throw .closed }
        }
    }

    func bytes(_ count: Int, _ deadline: Deadline) throws(HTTPConnectionError) -> [UInt8] {
        while buffer.count - position < count {
            guard try receive(deadline) else { throw .closed }
        }
        return consume(count)
    }

    /// Returns the bytes up to the end of the connection, or nil if there are more than `countMax`.
    func rest(countMax: Int, _ deadline: Deadline) throws(HTTPConnectionError) -> [UInt8]? {
        while buffer.count - position <= countMax {
            guard try receive(deadline) else { return consume(buffer.count - position) }
        }
        return nil
    }

    private func consume(_ count: Int) -> [UInt8] {
        defer { position += count }
        return Array(buffer[position..<(position + count)])
    }

    /// Adds bytes to the buffer. Returns false at the end of the connection.
    private func receive(_ deadline: Deadline) throws(HTTPConnectionError) -> Bool {
        guard !hasEnded else { return false }
        // A server that never stops sending must not hold the call beyond its deadline.
        guard deadline.left > .zero, isReady(for: POLLIN, deadline) else {
            throw .timedOut(deadline.timeout)
        }
        buffer.removeFirst(position)
        position = 0
        withUnsafeTemporaryAllocation(byteCount: 64 << 10, alignment: 1) { room in
            switch Socket.receive(descriptor, into: room) {
            case .bytes(let count):
                buffer += UnsafeRawBufferPointer(rebasing: room[..<count]).bindMemory(
                    to: UInt8.self)
            case .nothing: break
            case .ended: hasEnded = true
            case .failed(let code): (hasEnded, wasReset) = (true, wasReset || code == ECONNRESET)
            }
        }
        return !hasEnded
    }

    private func isReady(for event: Int32, _ deadline: Deadline) -> Bool {
        Socket.wait(descriptor, for: event, within: deadline.left)
    }
}

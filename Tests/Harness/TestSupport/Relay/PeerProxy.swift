import Foundation
import Synchronization

/// Proxies the connections between members. A test disturbs them, and a benchmark delays them.
///
/// Each member gets an address of the proxy's, which it advertises to the others. The proxy
/// forwards connections by the rules of their links (`LinkRule`), and can damage snapshots on their
/// way (`TransferFault`). It knows a caller by the `X-Server-From` of its first request, and
/// forwards nothing before that. One thread serves all connections.
///
/// It needs neither root nor a kernel with netem. It adds no delay to a handshake.
package final class PeerProxy: Sendable {
    private struct Shared {
        var listeners: [Listener] = []
        var isStopped = false
        /// The turns that the thread has begun.
        var turnCount = 0
    }

    struct Listener: Sendable {
        var socket: Int32
        var member: Int
        var peerPort: Int
    }

    private let table = LinkTable()
    private let shared = Mutex(Shared())
    private let wakeRead: Int32
    private let wakeWrite: Int32
    private let ended = DispatchGroup()

    /// - Parameters:
    ///   - delay: of each direction of every connection, instead of the links' rules.
    ///   - bytesPerSecond: limits each such direction. It needs a delay.
    package init(delay: Duration? = nil, bytesPerSecond: Int? = nil) throws(SocketError) {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { throw SocketError(call: "pipe", code: errno) }
        (wakeRead, wakeWrite) = (ends[0], ends[1])
        for end in ends { Socket.makeNonBlocking(end) }
        let rule = delay.map {
            LinkRule(delay: Int64($0 / .nanoseconds(1)), bytesPerSecond: bytesPerSecond)
        }
        table.change { $0.commonRule = rule }
        ended.enter()
        Thread.detachNewThread { [self, table, wakeRead, ended] in
            var loop = ProxyLoop(table: table, wake: wakeRead)
            while let listeners = listenersUntilStopped() { loop.turn(listeners) }
            loop.close()
            ended.leave()
        }
    }

    /// Ends all connections, and waits for the thread's end.
    package func stop() {
        let listeners = shared.withLock { shared in
            shared.isStopped = true
            defer { shared.listeners = [] }
            return shared.listeners
        }
        wake()
        ended.wait()
        for listener in listeners { Foundation.close(listener.socket) }
        Foundation.close(wakeRead)
        Foundation.close(wakeWrite)
    }

    /// Forwards connections to a member that listens on `peerPort`. Returns the port to advertise.
    package func listen(for member: Int, at peerPort: Int) throws(SocketError) -> Int {
        let socket = try Socket.listening(at: Socket.loopback(0))
        shared.withLock {
            $0.listeners.append(Listener(socket: socket, member: member, peerPort: peerPort))
        }
        wake()
        return Socket.port(of: socket)
    }

    /// Makes a member's port listen on another loopback address, and no longer on its last one.
    package func move(_ member: Int, to host: String) throws(SocketError) {
        for listener in shared.withLock({ $0.listeners }) where listener.member == member {
            let port = Socket.port(of: listener.socket)
            let socket = try Socket.listening(at: Socket.loopback(port, host: host))
            // The proxy's thread keeps the descriptor's number.
            dup2(socket, listener.socket)
            _ = fcntl(listener.socket, F_SETFD, FD_CLOEXEC)
            Foundation.close(socket)
        }
        wake()
    }

    /// - Parameter id: as in `/v2/members`.
    package func know(_ id: String, as member: Int) {
        table.change { $0.numbers[id] = member }
        wake()
    }

    /// Replaces all rules. Links without a rule are open. Returns when the rules hold.
    package func set(_ rules: [Link: LinkRule]) {
        table.change { $0.rules = rules }
        // The present turn forwards by the earlier rules.
        let present = shared.withLock { $0.turnCount }
        wake()
        while shared.withLock({ $0.turnCount == present && !$0.isStopped }) { usleep(100) }
    }

    /// Sets the faults of the next snapshots, one each.
    package func disturbTransfers(_ faults: [TransferFault]) {
        table.change { $0.transferFaults = faults }
    }

    /// Lets stalled transfers go on.
    package func releaseTransfers() {
        table.change { $0.areTransfersReleased = true }
        wake()
    }

    /// How many bytes of each snapshot's request have been forwarded.
    package var transferredBytes: [Int] { table.now.transferredBytes }

    private func wake() {
        var byte: UInt8 = 0
        // A full pipe wakes the thread as well.
        _ = write(wakeWrite, &byte, 1)
    }

    private func listenersUntilStopped() -> [Listener]? {
        shared.withLock { shared in
            shared.turnCount += 1
            return shared.isStopped ? nil : shared.listeners
        }
    }
}

/// The state of the proxy's thread.
struct ProxyLoop {
    private let table: LinkTable
    private let wake: Int32
    private var connections: [ProxiedConnection] = []

    static let millisecond: Int64 = 1_000_000

    /// A delay can be shorter than the millisecond of `poll`. Swift's Glibc module omits `ppoll`.
    private static let ppoll = unsafeBitCast(
        dlsym(nil, "ppoll"),
        to: (@convention(c) (
            UnsafeMutablePointer<pollfd>, nfds_t, UnsafePointer<timespec>, UnsafeRawPointer?
        ) -> Int32).self)

    init(table: LinkTable, wake: Int32) { (self.table, self.wake) = (table, wake) }

    mutating func close() {
        for connection in connections { connection.close() }
        connections = []
    }

    private static var now: Int64 { Int64(DispatchTime.now().uptimeNanoseconds) }

    /// Waits for events, at most 100 ms, and handles them.
    mutating func turn(_ listeners: [PeerProxy.Listener]) {
        let content = table.now
        let now = Self.now
        for connection in connections { connection.follow(content) }
        connections.removeAll { $0.isClosed }
        var waits = [pollfd(fd: wake, events: Int16(POLLIN), revents: 0)]
        waits += listeners.map { pollfd(fd: $0.socket, events: Int16(POLLIN), revents: 0) }
        for connection in connections { waits += connection.waits(content, now) }
        let due = connections.compactMap { $0.nextDue(content, now) }.min()
        let pause = min(max(0, (due ?? .max) - now), 100 * Self.millisecond)
        var timeout = timespec(tv_sec: 0, tv_nsec: Int(pause))
        let count = nfds_t(waits.count)
        guard Self.ppoll(&waits, count, &timeout, nil) > 0 else { return }
        var signals: UInt64 = 0
        if waits[0].revents != 0 { _ = read(wake, &signals, 8) }
        let latest = Self.now
        let first = 1 + listeners.count
        for (i, connection) in connections.enumerated() {
            connection.handle(waits[first + 2 * i], waits[first + 2 * i + 1], content, latest)
        }
        for (i, listener) in listeners.enumerated() where waits[1 + i].revents != 0 {
            accept(listener)
        }
    }

    private mutating func accept(_ listener: PeerProxy.Listener) {
        while let socket = Socket.accepted(listener.socket) {
            connections.append(ProxiedConnection(socket, to: listener, table))
        }
    }
}

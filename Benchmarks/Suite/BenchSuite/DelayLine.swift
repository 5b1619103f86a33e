import CEpoll
import LoadGenerator
import Platform
import Synchronization

/// Forwards TCP connections with a delay, as a network between distant machines does.
///
/// It needs neither root nor a kernel with netem. It adds no delay to the handshake and loses
/// nothing. One thread serves all connections until the object is released.
final class DelayLine {
    /// For each target, the URL that leads to it.
    let urls: [String]
    private let flag = StopFlag()
    private let thread: WorkerThread

    private final class StopFlag: Sendable {
        let isSet = Atomic(false)
    }

    /// - Parameter roundTrip: each direction gets half of it.
    init(to targets: [String], roundTrip: Duration) throws(BenchError) {
        var routes: [DelayLoop.Route] = []
        var urls: [String] = []
        for target in targets {
            let endpoint = try Endpoint(url: target)
            let (listener, port) = try Socket.listening(at: Endpoint(url: "127.0.0.1:0"))
            routes.append(DelayLoop.Route(listener: listener, target: endpoint))
            urls.append("http://127.0.0.1:\(port)")
        }
        self.urls = urls
        thread = WorkerThread(named: "delay") { [flag, routes] in
            // Closed listeners make the members fail, which the caller reports.
            defer { for route in routes { Socket.close(route.listener) } }
            guard let loop = try? DelayLoop(routes, delay: roundTrip.nanosecondsClamped / 2) else {
                return
            }
            _ = kvd_bench_set_timer_slack(1)
            while !flag.isSet.load(ordering: .relaxed) { loop.turn() }
        }
    }

    deinit {
        flag.isSet.store(true, ordering: .relaxed)
        thread.join()
    }
}

/// The state of a delay line's thread. A socket's token in the poller is its descriptor.
private final class DelayLoop {
    struct Route: Sendable {
        let listener: Int32
        let target: Endpoint
    }

    private let routes: [Route]
    private let delay: Nanoseconds
    private let poller: Poller
    private let room = UnsafeMutableRawBufferPointer.allocate(byteCount: 256 << 10, alignment: 16)
    /// By the socket that they read. Each connection has two.
    private var streams: [Int32: DelayedStream] = [:]

    private static let sleepMax: Nanoseconds = 20_000_000

    init(_ routes: [Route], delay: Nanoseconds) throws(BenchError) {
        (self.routes, self.delay) = (routes, delay)
        poller = try Poller()
        for route in routes {
            poller.add(route.listener, token: Int(route.listener), forWriting: false)
        }
    }

    deinit {
        for socket in streams.keys { Socket.close(socket) }
        room.deallocate()
    }

    func turn() {
        let now = MonotonicClock.now()
        let due = streams.values.compactMap(\.nextDue).min() ?? .max
        let count = poller.wait(timeout: due > now ? min(due - now, Self.sleepMax) : 0)
        for index in 0..<count { handle(poller[index]) }
        for stream in streams.values { stream.sendDue(now: MonotonicClock.now()) }
        for socket in Array(streams.keys) { update(socket) }
    }

    private func handle(_ event: Poller.Event) {
        let socket = Int32(event.token)
        guard let stream = streams[socket] else {
            return routes.first { $0.listener == socket }.map(accept) ?? ()
        }
        if event.isWritable { streams[stream.destination]?.isBlocked = false }
        if event.isReadable { stream.receive(into: room, due: MonotonicClock.now() + delay) }
    }

    private func accept(_ route: Route) {
        guard let near = Socket.accepted(route.listener) else { return }
        guard let far = try? Socket.connecting(to: route.target) else { return Socket.close(near) }
        for (source, destination) in [(near, far), (far, near)] {
            streams[source] = DelayedStream(from: source, to: destination)
            poller.add(source, token: Int(source), forWriting: false)
        }
    }

    /// Closes a connection that is over, and otherwise tells the poller what its socket waits for.
    private func update(_ socket: Int32) {
        guard let stream = streams[socket], let back = streams[stream.destination] else { return }
        guard !stream.isOver else {
            for end in [socket, stream.destination] {
                streams[end] = nil
                Socket.close(end)
            }
            return
        }
        let interest = (reading: stream.wantsBytes, writing: back.isBlocked)
        guard interest != stream.interest else { return }
        stream.interest = interest
        poller.change(
            socket, token: Int(socket), forWriting: interest.writing, forReading: interest.reading)
    }
}

/// The bytes on their way in one direction of a connection.
private final class DelayedStream {
    let destination: Int32
    /// Whether the destination has to become writable first.
    var isBlocked = false
    /// The events of the source that the poller reports.
    var interest = (reading: true, writing: false)
    private let source: Int32
    private var queue: [(due: Nanoseconds, bytes: ArraySlice<UInt8>)] = []
    private var queuedBytes = 0
    private var hasEnded = false

    /// Corresponds to TCP's window: a gigabyte a second at a round trip of 30 ms.
    private static let queuedBytesMax = 16 << 20

    init(from source: Int32, to destination: Int32) {
        (self.source, self.destination) = (source, destination)
    }

    var isOver: Bool { hasEnded && queue.isEmpty }
    var wantsBytes: Bool { !hasEnded && queuedBytes < Self.queuedBytesMax }
    var nextDue: Nanoseconds? { isBlocked ? nil : queue.first?.due }

    func receive(into room: UnsafeMutableRawBufferPointer, due: Nanoseconds) {
        switch Socket.receive(source, into: room) {
        case .nothing: break
        case .ended, .failed: hasEnded = true
        case .bytes(let count):
            queue.append((due, ArraySlice(room[..<count])))
            queuedBytes += count
        }
    }

    func sendDue(now: Nanoseconds) {
        while let due = nextDue, due <= now {
            guard let count = queue[0].bytes.withUnsafeBytes({ Socket.send(destination, $0) })
            else { return (queue, hasEnded) = ([], true) }
            queuedBytes -= count
            queue[0].bytes.removeFirst(count)
            if queue[0].bytes.isEmpty { queue.removeFirst() } else { isBlocked = true }
        }
    }
}

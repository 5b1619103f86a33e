internal import Glibc
import TestSupport

/// A connection that is reopened when it is lost: the socket, a partly received answer and unsent
/// requests. It belongs to one worker.
final class Link {
    enum Phase: Equatable {
        case closed(retryAt: Nanoseconds)
        case connecting(since: Nanoseconds)
        case open
    }

    let endpoint: Endpoint
    /// The worker's index of this connection.
    let token: Int
    private(set) var phase = Phase.closed(retryAt: 0)
    private(set) var descriptor: Int32 = -1
    var parser = MessageParser(.responses)
    /// When data last arrived, or when a request was sent on an idle connection.
    var lastProgress: Nanoseconds = 0
    private var partial: [UInt8] = []
    private var unsent: [UInt8] = []
    private var wantsWritable = false
    /// How often the connection was established.
    private(set) var openCount = 0

    init(_ endpoint: Endpoint, token: Int) {
        self.endpoint = endpoint
        self.token = token
    }

    var isOpen: Bool { phase == .open }

    /// Whether earlier bytes are still unsent. New requests must wait.
    var isBlocked: Bool { !unsent.isEmpty }

    func startConnecting(_ poller: borrowing Poller, now: Nanoseconds) throws(BenchError) {
        precondition(descriptor < 0, "closed before it is opened again")
        descriptor = try endpoint.connecting()
        phase = .connecting(since: now)
        wantsWritable = true
        poller.add(descriptor, token: token, forWriting: true)
    }

    /// Call this when a connecting socket becomes writable. Returns nil if it is connected,
    /// otherwise the errno.
    func finishConnecting(_ poller: borrowing Poller, now: Nanoseconds) -> Int32? {
        let code = Socket.pendingError(descriptor)
        guard code == 0 else { return code }
        phase = .open
        openCount += 1
        lastProgress = now
        setWantsWritable(false, poller)
        return nil
    }

    func close(retryAt: Nanoseconds) {
        if descriptor >= 0 { Socket.close(descriptor) }
        descriptor = -1
        phase = .closed(retryAt: retryAt)
        parser = MessageParser(.responses)
        partial.removeAll(keepingCapacity: true)
        unsent.removeAll(keepingCapacity: true)
    }

    /// Receives once. `.bytes` counts the bytes to parse at the start of `room`: those kept from
    /// the last call and the new ones.
    func receive(into room: UnsafeMutableRawBufferPointer) -> Socket.Received {
        let keptCount = partial.count
        precondition(keptCount < room.count, "an unfinished line is shorter than the buffer")
        if keptCount > 0 {
            partial.withUnsafeBytes { room.copyMemory(from: $0) }
        }
        let received = Socket.receive(
            descriptor, into: UnsafeMutableRawBufferPointer(rebasing: room[keptCount...]))
        guard case .bytes(let count) = received else { return received }
        partial.removeAll(keepingCapacity: true)
        return .bytes(keptCount + count)
    }

    /// Keeps bytes that the parser has not consumed.
    func keep(_ rest: UnsafeRawBufferPointer) { partial.append(contentsOf: rest) }

    /// Sends what the kernel accepts and keeps the rest. Returns false if the connection is lost.
    func send(_ bytes: UnsafeRawBufferPointer, _ poller: borrowing Poller) -> Bool {
        precondition(!isBlocked, "earlier bytes are unsent")
        guard let count = Socket.send(descriptor, bytes) else { return false }
        if count < bytes.count {
            unsent.append(contentsOf: bytes[count...])
            setWantsWritable(true, poller)
        }
        return true
    }

    /// Sends kept bytes once the socket is writable. Returns false if the connection is lost.
    func sendRest(_ poller: borrowing Poller) -> Bool {
        guard let count = unsent.withUnsafeBytes({ Socket.send(descriptor, $0) }) else {
            return false
        }
        unsent.removeFirst(count)
        if unsent.isEmpty { setWantsWritable(false, poller) }
        return true
    }

    private func setWantsWritable(_ wants: Bool, _ poller: borrowing Poller) {
        guard wants != wantsWritable else { return }
        wantsWritable = wants
        poller.change(descriptor, token: token, forWriting: wants)
    }
}

import Foundation

/// A connection of one member to another: a socket to the caller, and one to the target.
final class ProxiedConnection {
    private let near: Int32
    private var far: Int32 = -1
    private let listener: PeerProxy.Listener
    private let table: LinkTable
    /// The id that the caller sent. Its number may become known later.
    private var callerID: String?
    private var caller: Int?
    private var isNamed = false
    private var isConnecting = false
    private(set) var isClosed = false
    /// From the caller to the target, and back.
    private var forth = Pump()
    private var back = Pump()
    /// The index in `LinkTable.Content.transferredBytes`; nil unless this is a snapshot transfer.
    private var transferNumber: Int?

    /// The connection is closed if the first request has a longer head.
    private static let headMax = 16_384

    init(_ socket: Int32, to listener: PeerProxy.Listener, _ table: LinkTable) {
        (near, self.listener, self.table) = (socket, listener, table)
    }

    deinit { close() }

    func close() {
        guard !isClosed else { return }
        isClosed = true
        Foundation.close(near)
        if far >= 0 { Foundation.close(far) }
    }

    /// Applies the present rules.
    func follow(_ content: LinkTable.Content) {
        guard isNamed, !isClosed else { return }
        if caller == nil, let callerID { caller = content.numbers[callerID] }
        if content.areTransfersReleased, case .stall = forth.fault { forth.fault = .none }
        let (forthRule, backRule) = rules(content)
        if forthRule.passage == .closed || backRule.passage == .closed { return close() }
        if far < 0, forthRule.passage == .open { dial() }
        // Closes only when all bytes before the end have been forwarded.
        if forth.isOver || back.isOver { close() }
    }

    private func rules(_ content: LinkTable.Content) -> (forth: LinkRule, back: LinkRule) {
        let target = listener.member
        return (content.rule(from: caller, to: target), content.rule(from: target, to: caller))
    }

    /// The events to wait for: the caller's, then the target's. `poll` ignores a descriptor of -1.
    func waits(_ content: LinkTable.Content, _ now: Int64) -> [pollfd] {
        let (forthRule, backRule) = rules(content)
        var nearEvents: Int32 = 0
        var farEvents: Int32 = 0
        if !isNamed || forth.wantsBytes(forthRule) { nearEvents |= POLLIN }
        if far >= 0 {
            if isConnecting || forth.hasDue(forthRule, now) { farEvents |= POLLOUT }
            if !isConnecting, back.wantsBytes(backRule) { farEvents |= POLLIN }
            if back.hasDue(backRule, now) { nearEvents |= POLLOUT }
        }
        // Without events, `poll` would report a hang-up again and again.
        return [
            pollfd(fd: nearEvents == 0 ? -1 : near, events: Int16(nearEvents), revents: 0),
            pollfd(fd: farEvents == 0 ? -1 : far, events: Int16(farEvents), revents: 0),
        ]
    }

    func nextDue(_ content: LinkTable.Content, _ now: Int64) -> Int64? {
        guard far >= 0 else { return nil }
        let (forthRule, backRule) = rules(content)
        return [forth.nextDue(forthRule, now), back.nextDue(backRule, now)].compactMap { $0 }.min()
    }

    func handle(
        _ nearWait: pollfd, _ farWait: pollfd, _ content: LinkTable.Content, _ now: Int64
    ) {
        let (forthRule, backRule) = rules(content)
        if isConnecting, farWait.revents != 0 {
            guard Sockets.hasConnected(far) else { return close() }
            isConnecting = false
        }
        if nearWait.revents & Int16(POLLIN | POLLHUP | POLLERR) != 0 {
            guard forth.read(near, forthRule, now) else { return close() }
            if !isNamed { name(content) }
        }
        if isClosed || far < 0 || isConnecting { return }
        if farWait.revents & Int16(POLLIN | POLLHUP | POLLERR) != 0 {
            guard back.read(far, backRule, now) else { return close() }
        }
        let isForwarding = forth.write(far, forthRule, now)
        if let transferNumber {
            table.change { [sent = forth.sentBytes] in $0.transferredBytes[transferNumber] = sent }
        }
        guard isForwarding, back.write(near, backRule, now) else { return close() }
    }

    /// Reads the caller's id from its first request. Takes a fault if the request is a snapshot.
    private func name(_ content: LinkTable.Content) {
        let text = String(decoding: forth.waitingBytes, as: UTF8.self)
        guard let end = text.range(of: "\r\n\r\n") else {
            if forth.queuedBytes > Self.headMax || forth.hasEnded { close() }
            return
        }
        isNamed = true
        for line in text[..<end.lowerBound].split(separator: "\r\n").dropFirst() {
            let parts = line.split(separator: ":", maxSplits: 1)
            guard parts.count == 2, parts[0].lowercased() == "x-server-from" else { continue }
            callerID = parts[1].trimmingCharacters(in: .whitespaces)
        }
        caller = callerID.flatMap { content.numbers[$0] }
        forth.hold(for: rules(content).forth.delayNanoseconds)
        guard text.hasPrefix("POST /raft/snapshot/kvd") else { return }
        (transferNumber, forth.fault) = table.change { $0.beginTransfer() }
    }

    private func dial() {
        guard let socket = Sockets.connect(to: listener.peerPort) else { return close() }
        (far, isConnecting) = (socket, true)
    }
}

/// The bytes in flight in one direction of a connection.
struct Pump {
    private var queue: [(due: Int64, bytes: [UInt8])] = []
    private var sent = 0
    private(set) var sentBytes = 0
    private(set) var queuedBytes = 0
    private(set) var hasEnded = false
    var fault = TransferFault.none
    /// The bytes that a throttled link may still send, as of `allowanceAt`.
    private var allowance = 0
    private var allowanceAt: Int64 = 0

    private static let queuedMax = 1 << 20
    private static let chunk = 65_536

    var isOver: Bool { hasEnded && queue.isEmpty }
    var waitingBytes: [UInt8] { queue.flatMap(\.bytes) }

    func wantsBytes(_ rule: LinkRule) -> Bool {
        rule.passage == .open && !hasEnded && queuedBytes < Self.queuedMax
    }

    func hasDue(_ rule: LinkRule, _ now: Int64) -> Bool {
        guard rule.passage == .open, let first = queue.first else { return false }
        return first.due <= now && room(rule, now) > 0
    }

    func nextDue(_ rule: LinkRule, _ now: Int64) -> Int64? {
        guard rule.passage == .open, let first = queue.first else { return nil }
        return first.due > now ? first.due : now + 5 * ProxyLoop.millisecond
    }

    /// Delays the queued bytes.
    mutating func hold(for nanoseconds: Int64) {
        for i in queue.indices { queue[i].due += nanoseconds }
    }

    /// Returns false if the connection is broken.
    mutating func read(_ socket: Int32, _ rule: LinkRule, _ now: Int64) -> Bool {
        var buffer = [UInt8](repeating: 0, count: Self.chunk)
        let count = recv(socket, &buffer, buffer.count, 0)
        if count < 0 { return errno == EAGAIN || errno == EINTR }
        guard count > 0 else {
            hasEnded = true
            return true
        }
        queue.append((now + rule.delayNanoseconds, Array(buffer[..<count])))
        queuedBytes += count
        return true
    }

    /// Returns false if the connection is broken, or a fault ends it.
    mutating func write(_ socket: Int32, _ rule: LinkRule, _ now: Int64) -> Bool {
        while hasDue(rule, now) {
            (allowance, allowanceAt) = (allowance(rule, now), now)
            let wanted = min(queue[0].bytes.count - sent, room(rule, now))
            if case .flip(at: sentBytes..<(sentBytes + wanted)) = fault { flip() }
            let count = queue[0].bytes.withUnsafeBytes {
                send(socket, $0.baseAddress! + sent, wanted, Int32(MSG_NOSIGNAL))
            }
            if count < 0 { return errno == EAGAIN || errno == EINTR }
            sent += count
            sentBytes += count
            queuedBytes -= count
            if rule.bytesPerSecond != nil { allowance -= count }
            if sent == queue[0].bytes.count {
                queue.removeFirst()
                sent = 0
            } else if count < wanted {
                return true
            }
        }
        return fault != .cut(after: sentBytes)
    }

    private mutating func flip() {
        guard case .flip(let place) = fault else { return }
        queue[0].bytes[sent + place - sentBytes] ^= 16
        fault = .none
    }

    /// How many bytes may be sent now, by the rule and the fault.
    private func room(_ rule: LinkRule, _ now: Int64) -> Int {
        let allowed = allowance(rule, now)
        return switch fault {
        case .cut(let end), .stall(let end): min(allowed, end - sentBytes)
        case .none, .flip: allowed
        }
    }

    private func allowance(_ rule: LinkRule, _ now: Int64) -> Int {
        guard let rate = rule.bytesPerSecond else { return Self.chunk }
        let second = 1000 * ProxyLoop.millisecond
        let passed = min(now - allowanceAt, second)
        let burst = max(1500, rate / 10)
        return min(burst, allowance + Int(passed * Int64(rate) / second))
    }
}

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

    private static let chunk = 65_536

    var isOver: Bool { hasEnded && queue.isEmpty }
    var waitingBytes: [UInt8] { queue.flatMap(\.bytes) }

    func wantsBytes(_ rule: LinkRule) -> Bool {
        // This is TCP's window. With a delay it allows a gigabyte a second at 30 ms round trip.
        let queuedMax = rule.delayNanoseconds > 0 ? 16 << 20 : 1 << 20
        return rule.passage == .open && !hasEnded && queuedBytes < queuedMax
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
        withUnsafeTemporaryAllocation(byteCount: Self.chunk, alignment: 1) { room in
            switch Socket.receive(socket, into: room) {
            case .nothing: break
            case .failed: return false
            case .ended: hasEnded = true
            case .bytes(let count):
                let bytes = UnsafeRawBufferPointer(rebasing: room[..<count])
                queue.append((now + rule.delayNanoseconds, Array(bytes)))
                queuedBytes += count
            }
            return true
        }
    }

    /// Returns false if the connection is broken, or a fault ends it.
    mutating func write(_ socket: Int32, _ rule: LinkRule, _ now: Int64) -> Bool {
        while hasDue(rule, now) {
            (allowance, allowanceAt) = (allowance(rule, now), now)
            let wanted = min(queue[0].bytes.count - sent, room(rule, now))
            if case .flip(at: sentBytes..<(sentBytes + wanted)) = fault { flip() }
            let part = queue[0].bytes[sent..<(sent + wanted)]
            guard let count = part.withUnsafeBytes({ Socket.send(socket, $0) }) else {
                return false
            }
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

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
    private var isNamed: Bool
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
        isNamed = table.now.commonRule != nil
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
            guard Socket.pendingError(far) == 0 else { return close() }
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
        let address = Socket.loopback(listener.peerPort)
        guard let socket = try? Socket.connecting(to: address) else { return close() }
        (far, isConnecting) = (socket, true)
    }
}

import ClientPort
import MemberEngine
import NIOCore
import RaftModel
import StateMachine
import V2Store

/// A small protocol that shares the port with v2. A request is a line, and an answer is framed like
/// a chunk of HTTP.
///
///     PUT key value    "written INDEX", or "failed"
///     WATCH key        "watching KEY", and then "KEY INDEX" for each event
///     UNWATCH key      "ended KEY"
struct LineProtocol: ClientProtocol {
    static let greeting = "LINES/1\n"

    var preface: [UInt8] { Array(Self.greeting.utf8) }

    func makeService(on loop: ClientLoop) -> any LoopService { LineService(loop) }

    // The protocol has no state on the engine's event loop.
    func tick(now: Int64) {}
    func finish() {}
}

private final class LineService: LoopService {
    let loop: ClientLoop
    var watches: [WatchID: (connection: LineConnection, key: String)] = [:]

    init(_ loop: ClientLoop) { self.loop = loop }

    func accept(_ channel: any Channel, isSecure: Bool, _ choice: ProtocolChoice) throws {
        try channel.pipeline.syncOperations.addHandler(LineConnection(self))
    }

    func refuse(_ channel: any Channel) { channel.close(promise: nil) }

    func deliver(_ changes: StateChanges) {
        for notification in changes.v2Notifications {
            let id = WatchID(rawValue: notification.watcher.rawValue)
            guard let watch = watches[id] else { continue }
            watch.connection.send("\(watch.key) \(notification.event.index)")
        }
        loop.flush()
    }

    func endWatches(of connection: LineConnection, key: String? = nil) {
        for (id, watch) in watches
        where watch.connection === connection && watch.key == key ?? watch.key {
            watches[id] = nil
            loop.release(id)
            loop.engine.run { engine in
                engine.state.v2Store.cancelWatch(WatcherID(id.rawValue))
                return nil
            }
        }
    }

    // It checks no rights, queues no events and keeps no buffers.
    func willDeliver(_ answers: [(Ticket, Outcome)]) {}
    func willStop() {}
    func releaseUnusedMemory() {}
}

private final class LineConnection: ChannelInboundHandler, PortConnection, OutcomeReceiver {
    typealias InboundIn = ByteBuffer

    private(set) var channel: (any Channel)?
    private let service: LineService
    private var loop: ClientLoop { service.loop }
    private var next = Ticket.unanswered
    private var pending: Set<UInt32> = []
    private var input = ""
    private var output = ""

    init(_ service: LineService) { self.service = service }

    func handlerAdded(context: ChannelHandlerContext) {
        (channel, next) = (context.channel, loop.add(self, receiver: self))
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        channel = nil
        service.endWatches(of: self)
        loop.remove(next: next)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        input += String(buffer: unwrapInboundIn(data))
        while let end = input.firstIndex(of: "\n") {
            let words = input[..<end].split(separator: " ").map(String.init)
            input.removeSubrange(...end)
            handle(words)
        }
        loop.flush()
    }

    private func handle(_ words: [String]) {
        _ = loop.beginRequest(slot: next.connection)
        switch (words.first, words.count) {
        case ("PUT", 3): put(words[1], words[2])
        case ("WATCH", 2): watch(words[1])
        case ("UNWATCH", 2):
            service.endWatches(of: self, key: words[1])
            send("ended \(words[1])")
        default: break  // The greeting.
        }
    }

    private func put(_ key: String, _ value: String) {
        pending.insert(next.request)
        Request(method: .put, path: Array("/1/\(key)".utf8), value: Array(value.utf8)).withView {
            loop.engine.propose(Proposal(.v2($0)), ticket: next)
        }
        next.request &+= 1
    }

    private func watch(_ key: String) {
        guard let id = loop.makeWatchID() else { return send("failed") }
        service.watches[id] = (self, key)
        let connection = NIOLoopBound(self, eventLoop: loop.eventLoop)
        loop.engine.run { engine in
            let start = Array("/1/\(key)".utf8).withUnsafeBytes { path in
                try? engine.state.v2Store.watch(
                    path, as: WatcherID(id.rawValue), isRecursive: false, isStream: true)
            }
            let reply = start == nil ? "failed" : "watching \(key)"
            return { connection.value.send(reply) }
        }
    }

    func send(_ text: String) {
        if output.isEmpty { loop.scheduleFlush(of: self) }
        output += String(text.utf8.count, radix: 16) + "\r\n" + text + "\r\n"
    }

    // MARK: - PortConnection

    var slot: UInt32 { next.connection }
    var descriptor: CInt? { nil }
    var idleSince: Int64? { nil }

    func receive(_ outcome: Outcome, request: UInt32) {
        guard pending.remove(request) != nil else { return }
        guard case .applied(.v2Event(let event), _) = outcome else { return send("failed") }
        send("written \(event.index)")
    }

    func flush() {
        let bytes = ByteBuffer(string: output)
        output = ""
        channel?.writeAndFlush(bytes, promise: nil)
    }

    // It defers no work and has no timeouts.
    func runTurn() -> Int { 0 }
    func checkTimeouts(now: Int64) {}

    func stop() { cut() }
    func evict() { cut() }
    func cut() { channel?.close(promise: nil) }
}

import ClientPort
import GRPCServer
import NIOCore

/// The methods under `/test/`. A number in a request is decimal text.
///
///     Echo       answers with the request, and flushes the loop meanwhile
///     Fail       ends with code 9 and the request as its text
///     Metadata   answers with the token and `hasleader`
///     Hold       waits for Release; "write" sets `mayCommit`
///     Release    answers the held calls, and resumes the paused ones
///     Large      answers with N bytes in pieces, each filled with its number, and then with "end"
///     Short      announces ten bytes and gives five
///     Chat       echoes each message; after "pause" it reads none; "flood N" sends N of 1 KiB;
///                "hold" sends 5 MB that must be read
final class TestMethods {
    static let pieceBytes = 50_000

    private let loop: ClientLoop
    private let log: CallLog
    private var held: [any Call] = []
    private var paused: [any Call] = []

    init(_ loop: ClientLoop, _ log: CallLog) { (self.loop, self.log) = (loop, log) }

    var all: [String: Method] {
        [
            "/test/Echo": .unary { [loop] call, request in
                call.reply(request)
                loop.flush()
            },
            "/test/Fail": .unary { $0.finish(CallStatus(code: 9, message: text($1))) },
            "/test/Metadata": .unary { call, _ in
                call.reply("\(call.metadata.token ?? "-") \(call.metadata.requiresLeader)".utf8)
            },
            "/test/Hold": .unary(hold), "/test/Release": .unary(release),
            "/test/Large": .unary(large),
            "/test/Short": .unary { call, _ in
                call.send(size: 10, pieces: { buffer, _ in buffer.writeString("short") < 0 })
                call.finish(.ok)
            },
            "/test/Chat": .streaming { [self] in Chat($0, log) { self.paused.append($0) } },
        ]
    }

    private func hold(_ call: any Call, _ request: UnsafeRawBufferPointer) {
        call.mayCommit = text(request) == "write"
        held.append(call)
    }

    private func release(_ call: any Call, _ request: UnsafeRawBufferPointer) {
        for call in held { call.reply("released".utf8) }
        for call in paused { call.isReadingPaused = false }
        (held, paused) = ([], [])
        call.reply([])
    }

    private func large(_ call: any Call, _ request: UnsafeRawBufferPointer) {
        let size = Int(text(request)) ?? 0
        var sent = 0
        call.send(
            size: size,
            pieces: { [log] buffer, _ in
                log.count("piece")
                sent += buffer.writeRepeatingByte(
                    UInt8(truncatingIfNeeded: sent / Self.pieceBytes),
                    count: min(Self.pieceBytes, size - sent))
                return sent < size
            })
        call.reply("end".utf8)
    }
}

private final class Chat: CallHandler {
    private let call: any Call
    private let log: CallLog
    private let didPause: (any Call) -> Void
    private var floodLeft = 0

    init(_ call: any Call, _ log: CallLog, didPause: @escaping (any Call) -> Void) {
        (self.call, self.log, self.didPause) = (call, log, didPause)
    }

    func receive(_ message: UnsafeRawBufferPointer) {
        log.count("received")
        let words = text(message.prefix(20)).split(separator: " ")
        if words.first == "flood" {
            floodLeft = Int(words[1]) ?? 0
            return becameWritable()
        }
        if words.first == "hold" {
            call.send(size: 5_000_000) { $0.initializeMemory(as: UInt8.self, repeating: 0) }
            return call.limitStall()
        }
        call.send(message)
        guard words.first == "pause" else { return }
        call.isReadingPaused = true
        didPause(call)
    }

    func becameWritable() {
        while floodLeft > 0, call.isWritable {
            floodLeft -= 1
            log.count("flooded")
            call.send(size: 1024) { $0.initializeMemory(as: Int.self, repeating: floodLeft) }
        }
    }

    func requestsEnded() { call.finish(.ok) }
    func stop() { call.finish(CallStatus(code: 14, message: "stopping")) }
    func ended() { log.count("ended") }
}

extension Call {
    fileprivate func send(_ bytes: some Collection<UInt8>) {
        send(size: bytes.count) { room in
            let isCopied: Void? = bytes.withContiguousStorageIfAvailable {
                room.copyMemory(from: UnsafeRawBufferPointer($0))
            }
            if isCopied == nil { room.copyBytes(from: bytes) }
        }
    }

    fileprivate func reply(_ bytes: some Collection<UInt8>) {
        send(bytes)
        finish(.ok)
    }
}

func text(_ bytes: some Collection<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }

func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

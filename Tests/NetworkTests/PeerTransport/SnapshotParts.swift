import Cluster
import Foundation
import RaftModel
import Synchronization

@testable import PeerTransport

/// A snapshot's file that is computed while it is read, so that a large one needs no memory.
final class MadeUpSource: SnapshotSource {
    let sizeBytes: Int
    let identity: String
    private let readTo = Mutex(0)
    private let failsAt: Int
    private let endsAt: Int

    struct Broken: Error, CustomStringConvertible {
        var description: String { "the file cannot be read" }
    }

    /// - Parameters:
    ///   - failsAt: reads from this offset on throw.
    ///   - endsAt: the real size of the file.
    ///   - name: stands for the file's content.
    init(_ sizeBytes: Int, failsAt: Int = .max, endsAt: Int = .max, name: String = "made-up") {
        identity = "\(name)-\(sizeBytes)"
        (self.sizeBytes, self.failsAt, self.endsAt) = (sizeBytes, failsAt, endsAt)
    }

    /// The content repeats this. A prime length shows lost, repeated and swapped pieces.
    static let period = (0..<65_537).map { UInt8(truncatingIfNeeded: $0 ^ ($0 >> 8) &* 31) }

    /// Calls `body` with the content's bytes from `offset` on, and their position in the range.
    static func forEachPart(
        from offset: Int, count: Int, _ body: (Int, UnsafeRawBufferPointer) -> Void
    ) {
        period.withUnsafeBytes { period in
            var position = 0
            while position < count {
                let start = (offset + position) % period.count
                let end = min(period.count, start + count - position)
                body(position, UnsafeRawBufferPointer(rebasing: period[start..<end]))
                position += end - start
            }
        }
    }

    var readBytes: Int { readTo.withLock { $0 } }

    func read(into memory: UnsafeMutableRawBufferPointer, at offset: Int) throws -> Int {
        guard offset + memory.count <= failsAt else { throw Broken() }
        let count = max(0, min(memory.count, endsAt - offset))
        Self.forEachPart(from: offset, count: count) { position, part in
            UnsafeMutableRawBufferPointer(rebasing: memory[position...]).copyMemory(from: part)
        }
        readTo.withLock { $0 = max($0, offset + count) }
        return count
    }
}

/// Compares the received bytes with those of a `MadeUpSource`.
final class CheckingSink: SnapshotSink {
    struct State {
        var receivedBytes = 0
        var firstWrong: Int?
        var finishedCount = 0
        var abandonedCount = 0
        var suspendedCount = 0
        var appendCount = 0
        /// Calls after the last permitted one.
        var lateCount = 0
    }

    private let state = Mutex(State())
    private let failsAt: Int
    private let finishFails: Bool
    private let beforeAppend: @Sendable () -> Void

    struct Full: Error, CustomStringConvertible {
        var description: String { "the disk is full: free some space" }
    }

    init(
        failsAt: Int = .max, finishFails: Bool = false,
        beforeAppend: @escaping @Sendable () -> Void = {}
    ) {
        (self.failsAt, self.finishFails, self.beforeAppend) = (failsAt, finishFails, beforeAppend)
    }

    var seen: State { state.withLock { $0 } }

    func append(_ bytes: UnsafeRawBufferPointer) throws {
        beforeAppend()
        try state.withLock { state in
            if state.finishedCount + state.abandonedCount > 0 { state.lateCount += 1 }
            state.appendCount += 1
            guard state.receivedBytes + bytes.count <= failsAt else { throw Full() }
            let offset = state.receivedBytes
            MadeUpSource.forEachPart(from: offset, count: bytes.count) { position, part in
                let isRight =
                    memcmp(bytes.baseAddress! + position, part.baseAddress!, part.count) == 0
                if !isRight, state.firstWrong == nil { state.firstWrong = offset + position }
            }
            state.receivedBytes += bytes.count
        }
    }

    func finish() throws {
        if finishFails { throw Full() }
        state.withLock { $0.finishedCount += 1 }
    }

    func suspend() { state.withLock { $0.suspendedCount += 1 } }

    func abandon() { state.withLock { $0.abandonedCount += 1 } }
}

/// Keeps the sink of an interrupted transfer for the next one, as kvd does.
final class ResumingSinks: Sendable {
    struct State {
        var sink = CheckingSink()
        var identity = ""
        /// The part of each transfer.
        var offsets: [Int] = []
    }

    private let state = Mutex(State())

    var seen: State { state.withLock { $0 } }

    func offset(of identity: String) -> Int {
        state.withLock { $0.identity == identity ? $0.sink.seen.receivedBytes : 0 }
    }

    func take(_ part: SnapshotPart) -> SnapshotSinkVerdict {
        state.withLock { state in
            state.offsets.append(part.offset)
            if part.identity != state.identity {
                (state.identity, state.sink) = (part.identity, CheckingSink())
            }
            guard state.sink.seen.receivedBytes == part.offset else {
                return .refuse(reason: "there are \(state.sink.seen.receivedBytes) bytes")
            }
            return .accept(state.sink)
        }
    }
}

extension Message {
    /// The message of a snapshot, without data.
    static func snapshot(from: MemberID, to: MemberID, index: UInt64 = 77) -> Message {
        Message(
            .snapshot, to: to, from: from, term: 3,
            snapshot: Snapshot(
                metadata: SnapshotMetadata(
                    confState: ConfState(members: [from, to]), index: index, term: 2)))
    }
}

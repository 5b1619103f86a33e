import Platform

/// Reads on one thread while the caller's thread builds the state from what was read.
///
///     kvd-read   produce: read and verify ── filled ──▶ consume   the caller's thread
///                                         ◀── empty ───
///
/// A few pieces go round, so the reader is never far ahead.
final class ReadAhead<Piece: Sendable>: Sendable {
    /// Passes a filled piece on, and replaces it by a used one. Returns false if the consumer wants
    /// no more.
    typealias Deliver = (inout Piece) -> Bool

    /// A smaller input is read before a thread would pay off.
    private static var threadBytesMin: Int { 4 << 20 }
    static var pieceCount: Int { 4 }

    private struct Queue {
        var pieces: [Piece] = []
        var isClosed = false
    }

    private let filled = SleepingLock(Queue())
    private let empty = SleepingLock(Queue())

    /// Returns when `produce` has returned. If both fail, throws the error of `consume`, whose
    /// input came first. `consume` may keep a piece, and leave another one in its place.
    static func run<Failure: Error>(
        inputBytes: Int, blank: Piece,
        produce: @escaping (@escaping Deliver) throws(Failure) -> Void,
        consume: (inout Piece) throws(Failure) -> Void
    ) throws(Failure) {
        var failure: Failure?
        let produceFailure = withoutActuallyEscaping(consume) { consume in
            run(isThreaded: inputBytes >= threadBytesMin, blank: blank) { deliver -> Failure? in
                do throws(Failure) { try produce(deliver) } catch { return error }
                return nil
            } take: { piece in
                do throws(Failure) { try consume(&piece) } catch { failure = error }
                return failure == nil
            }
        }
        if let error = failure ?? produceFailure { throw error }
    }

    private static func run<Failure: Error>(
        isThreaded: Bool, blank: Piece, give: @escaping (@escaping Deliver) -> Failure?,
        take: @escaping (inout Piece) -> Bool
    ) -> Failure? {
        guard isThreaded else { return give(take) }
        // The caller does not use what `give` holds until the thread has ended.
        nonisolated(unsafe) let give = give
        let (queues, failure) = (ReadAhead(), SleepingLock<Failure?>(nil))
        let thread = WorkerThread(ifAvailable: "kvd-read") {
            let error = give(queues.deliver)
            failure.withLock { $0 = error }
            queues.filled.withLockAndWake { $0.isClosed = true }
        }
        guard let thread else { return give(take) }
        queues.drain(blank: blank, into: take)
        thread.join()
        return failure.withLock { $0 }
    }

    private func deliver(_ piece: inout Piece) -> Bool {
        guard let used = Self.next(empty) else { return false }
        filled.withLockAndWake { $0.pieces.append(exchange(&piece, with: used)) }
        return true
    }

    private func drain(blank: Piece, into take: (inout Piece) -> Bool) {
        empty.withLockAndWake { $0.pieces = Array(repeating: blank, count: Self.pieceCount) }
        while var piece = Self.next(filled), take(&piece) {
            // The reader could not reuse the memory of a piece that this thread still holds.
            empty.withLockAndWake { $0.pieces.append(exchange(&piece, with: blank)) }
        }
        empty.withLockAndWake { $0 = Queue(isClosed: true) }
    }

    /// Waits for a piece. Returns nil if the queue is empty and closed.
    private static func next(_ queue: SleepingLock<Queue>) -> Piece? {
        queue.wait(upTo: nil, orElse: nil) { queue -> Piece?? in
            if !queue.pieces.isEmpty { return queue.pieces.removeFirst() }
            return queue.isClosed ? .some(nil) : nil
        }
    }
}

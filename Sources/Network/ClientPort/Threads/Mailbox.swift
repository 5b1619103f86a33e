internal import Synchronization

/// Batches on their way from one thread to another, in order.
///
///     sender    put(batch) ── true: the mailbox was empty ──▶ wake the receiver
///     receiver  takeAll()                                     all batches since the last call
///
/// A batch costs one lock. All batches that arrive before the receiver runs share one wake-up.
final class Mailbox<Batch: Sendable>: Sendable {
    private let batches = Mutex<[Batch]>([])

    /// Returns whether the receiver has to be woken.
    func put(_ batch: Batch) -> Bool {
        batches.withLock { batches in
            batches.append(batch)
            return batches.count == 1
        }
    }

    func takeAll() -> [Batch] {
        batches.withLock { batches in
            let all = batches
            batches = []
            return all
        }
    }
}

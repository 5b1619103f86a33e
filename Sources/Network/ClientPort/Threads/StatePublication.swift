internal import Platform
internal import StateMachine
internal import Synchronization

/// The newest version of a member's state. The engine's thread replaces it once a turn, before any
/// answer of that turn leaves. Readers check its number before each request, and take the lock only
/// if it has changed.
///
/// A write copies each node of a tree that another version shares, which can double its time. So
/// the keys are apart from the rest, and a reader takes them only when it needs them:
///
///     the keys were read of late    they stay here during a turn, and no reader waits
///     they were not                 the engine withdraws them for its turn, and changes them in
///                                   place. The first reader waits for the end of that turn.
final class StatePublication: Sendable {
    /// A reader's own copy, for one thread.
    struct Copy {
        fileprivate(set) var state: PublishedState
        /// nil until `loadKeys`. They are of the same version as `state`.
        fileprivate(set) var keys: ReadView?
        fileprivate var number: UInt64 = 0
        fileprivate var areKeysBorrowed = false

        init(_ state: PublishedState) { self.state = state }

        mutating func dropKeys() { keys = nil }
    }

    private struct Content {
        var state: PublishedState
        /// nil while they are withdrawn.
        var keys: ReadView?
        var wereKeysRead = false
        /// In monotonic nanoseconds.
        var keysStayUntil = Int64.min
        /// At most one for each reader.
        var waiting: [SleepingLock<Copy?>] = []
    }

    /// The keys stay for so many more nanoseconds after each turn with a read, up to `stayMax`.
    static let readersPause: Int64 = 2_000_000
    private static let stayMax: Int64 = 20_000_000

    private let number = Atomic<UInt64>(0)
    private let content: Mutex<Content>

    init(_ state: PublishedState, keys: ReadView) {
        content = Mutex(Content(state: state, keys: keys))
    }

    // MARK: - The engine

    /// `publish` must follow before the engine's thread waits for anything.
    func withdrawUnreadKeys(now: Int64) {
        // They are freed outside the lock.
        _ = content.withLock { content -> ReadView? in
            if exchange(&content.wereKeysRead, with: false) {
                let end = max(content.keysStayUntil, now) + Self.readersPause
                content.keysStayUntil = min(end, now + Self.stayMax)
            }
            return now < content.keysStayUntil ? nil : content.keys.take()
        }
    }

    func publish(_ state: PublishedState, keys: ReadView) {
        // The old state is freed outside the lock.
        let old = content.withLock { content in
            let old = content
            (content.state, content.keys, content.waiting) = (state, keys, [])
            // One reader may take the new state as soon as the lock is free. All others must see
            // the new number by then, or they would answer later requests from the old state.
            number.wrappingAdd(1, ordering: .releasing)
            return old
        }
        // A reader may wake only when the keys are withdrawn again.
        for reader in old.waiting { reader.withLockAndWake { $0 = newestCopy(state, keys) } }
    }

    /// For the engine's thread, or under the lock.
    private func newestCopy(_ state: PublishedState, _ keys: ReadView) -> Copy {
        var copy = Copy(state)
        (copy.keys, copy.number) = (keys, number.load(ordering: .relaxed))
        return copy
    }

    // MARK: - Readers

    /// Brings a copy up to date. It loses its keys if they are not the newest.
    func refresh(_ copy: inout Copy) {
        if copy.areKeysBorrowed { (copy.keys, copy.areKeysBorrowed) = (nil, false) }
        guard number.load(ordering: .acquiring) != copy.number else { return }
        let (state, current) = content.withLock { ($0.state, number.load(ordering: .relaxed)) }
        (copy.state, copy.keys, copy.number) = (state, nil, current)
    }

    /// Gives a copy the keys until its next `refresh`, without making them stay. Returns false if
    /// they are withdrawn.
    func borrowKeys(_ copy: inout Copy) -> Bool {
        if case .some = copy.keys { return true }
        let newest = content.withLock { content in
            content.keys.map { newestCopy(content.state, $0) }
        }
        guard let newest else { return false }
        copy = newest
        copy.areKeysBorrowed = true
        return true
    }

    /// Returns the keys of a copy. One that has none gets the newest version of everything.
    func loadKeys(_ copy: inout Copy) -> ReadView {
        while true {
            if let keys = copy.keys { return keys }
            let (newest, signal) = content.withLock { content -> (Copy?, SleepingLock<Copy?>?) in
                content.wereKeysRead = true
                guard let keys = content.keys else {
                    content.waiting.append(SleepingLock(nil))
                    return (nil, content.waiting.last)
                }
                return (newestCopy(content.state, keys), nil)
            }
            if let newest { copy = newest }
            if let signal { copy = signal.wait(upTo: nil, orElse: copy) { $0.take() } }
        }
    }
}

import KVClient
import Synchronization

/// A write that timed out can reach the target after later ones, so its key is copied once more.
/// Other keys are not, because clients may have moved to the target, and changed them.
final class LateWrites: Sendable {
    enum Kind {
        /// Writes or removes a key.
        case key
        case directory
        /// Writes a directory with a TTL. Its retry makes an expired one again, without its keys.
        case expiry
        /// Renews a directory's TTL.
        case renewal
        case treeRemoval

        static let ofDirectory: Set<Kind> = [.directory, .expiry, .renewal]
    }

    /// Longer than a member's request timeout, and the silence after which it closes a link.
    private static let delay = Duration.seconds(15)

    private typealias Doubt = (dueAt: ContinuousClock.Instant, kinds: Set<Kind>)

    private let doubts = Mutex<[ByteString: Doubt]>([:])

    var isEmpty: Bool { doubts.withLock { $0.isEmpty } }

    func expect(_ key: ByteString, _ kind: Kind = .key) {
        doubts.withLock { $0[key] = (.now + Self.delay, ($0[key]?.kinds ?? []).union([kind])) }
    }

    /// Pauses briefly, and copies the keys that are due.
    func correctDue(in pass: some MirrorPass) async throws {
        try await Task.sleep(for: .milliseconds(250))
        for (key, doubt) in doubts.withLock({ $0.filter { $0.value.dueAt <= .now } }) {
            let isSettled = try await pass.correct(key, after: doubt.kinds)
            doubts.withLock { if $0[key]?.dueAt == doubt.dueAt { $0[key] = nil } }
            // The write of a newer change may have come before the correction.
            guard !isSettled else { continue }
            expect(key)
            if !doubt.kinds.isDisjoint(with: Kind.ofDirectory) { expect(key, .treeRemoval) }
        }
    }
}

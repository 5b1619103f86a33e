import Synchronization

/// A write that timed out can reach the target after later ones. A further copy then corrects it.
final class LateWrites: Sendable {
    /// Longer than a member's request timeout, and the silence after which it closes a link.
    private static let delay = Duration.seconds(15)

    private let dueAt = Mutex<ContinuousClock.Instant?>(nil)

    func expect() { dueAt.withLock { $0 = .now + Self.delay } }

    /// Returns when that copy is due.
    func wait(during pass: any MirrorPass) async throws {
        while true {
            if pass.takeRepeatedWrite() { expect() }
            if dueAt.withLock({ $0.map { $0 <= .now } == true && $0.take() != nil }) { return }
            try await Task.sleep(for: .milliseconds(250))
        }
    }
}

import Foundation
import ProcessSupport
import Synchronization
import TestSupport

/// Measures the longest time in which a member, or a sync of `file`, did not respond.
final class Pulse: Sendable {
    private let state = Mutex((last: ContinuousClock.now, longest: Duration.zero))

    init(port: Int, file: String) {
        Thread.detachNewThread { [weak self] in
            guard let client = try? HTTPConnection(port: port) else { return }
            let descriptor = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
            defer { close(descriptor) }
            while self != nil, (try? client.request("GET", "/v2/status")) != nil {
                _ = pwrite(descriptor, "x", 1, 0)
                fdatasync(descriptor)
                self?.state.withLock { $0 = (.now, max($0.longest, .now - $0.last)) }
                usleep(100_000)
            }
        }
    }

    var longestGap: Duration { state.withLock { max($0.longest, .now - $0.last) } }
}

import Foundation

/// Lengthens all deadlines of tests. kvd and the tests are several times slower under a sanitizer.
package enum Patience {
    /// `KVD_PATIENCE`, which `Scripts/sanitizers.sh` sets.
    package static let factor = max(
        1, ProcessInfo.processInfo.environment["KVD_PATIENCE"].flatMap { Int($0) } ?? 1)
}

/// A condition did not hold in time.
package struct DeadlineExceeded: Error, CustomStringConvertible {
    package let description: String

    /// The servers' logs are deleted with the test's folder, and a report may show only one line.
    init(_ what: String, _ timeout: Duration, servers: [String] = []) {
        description = (["not within \(timeout): \(what)"] + servers).joined(separator: " ● ")
    }
}

/// Polls until `condition` holds. Throws after `timeout`, multiplied by `Patience.factor`.
package func waitUntil(
    _ what: @autoclosure () -> String, within timeout: Duration = .seconds(30),
    _ condition: () throws -> Bool
) throws {
    _ = try waitFor(what(), within: timeout) { try condition() ? true : nil }
}

/// As `waitUntil`, until `find` returns a value.
package func waitFor<Value>(
    _ what: @autoclosure () -> String, within timeout: Duration = .seconds(30),
    _ find: () throws -> Value?
) throws -> Value {
    let timeout = timeout * Patience.factor
    let deadline = ContinuousClock.now + timeout
    while true {
        if let value = try find() { return value }
        guard ContinuousClock.now < deadline else {
            throw DeadlineExceeded(what(), timeout, servers: KvdProcess.summariesOfThisThread())
        }
        usleep(2_000)
    }
}

package enum Poll {
    /// As `waitUntil`, for asynchronous tests.
    package static func until(
        _ what: @autoclosure () -> String, within timeout: Duration = .seconds(60),
        _ condition: () async throws -> Bool
    ) async throws {
        let timeout = timeout * Patience.factor
        let deadline = ContinuousClock.now + timeout
        while try await !condition() {
            guard ContinuousClock.now < deadline else { throw DeadlineExceeded(what(), timeout) }
            try await Task.sleep(for: .milliseconds(2))
        }
    }
}

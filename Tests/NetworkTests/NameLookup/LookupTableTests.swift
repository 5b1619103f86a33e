import Dispatch
import NIOCore
import NIOPosix
import ProcessSupport
import Synchronization
import Testing

@testable import NameLookup

@Suite(.serialized, .timeLimit(.minutes(3 * Patience.factor))) struct LookupTableTests {
    private typealias Table = LookupTable<String>
    private let loop = MultiThreadedEventLoopGroup.singleton.next()

    private func records(
        _ table: Table, _ name: String, _ freshness: Table.Freshness = .newest,
        by deadline: NIODeadline = .distantFuture
    ) async throws -> [String] {
        try await table.lookUp(name, freshness, by: deadline, on: loop).get()
    }

    /// A certificate with many names must leave threads for the dials.
    @Test func noNameWaitsForAnother() async throws {
        let gate = DispatchGroup()
        gate.enter()
        defer { gate.leave() }
        let table = Table { name, _ in
            if name != "prompt" { gate.wait() }
            return .success([name])
        }
        for n in 0..<2 * Table.runningMax { _ = try? await records(table, "\(n)", by: .now()) }
        #expect(try await records(table, "prompt", .usual) == ["prompt"])
    }

    @Test func callersShareALookupWhoseLateResultCounts() async throws {
        let (gate, count) = (DispatchSemaphore(value: 0), Counter())
        let table = Table(lifetime: .hours(1)) { _, _ in
            let number = count.next()
            gate.wait()
            return .success(["\(number)"])
        }
        for _ in 0..<3 {
            await #expect(throws: LookupError("a", .pending)) {
                try await records(table, "a", by: .now() + .milliseconds(1))
            }
        }
        gate.signal()
        #expect(try await records(table, "a") == ["0"])
        #expect(count.next() == 1)
    }

    @Test func recordsOutlastAFailureButNotTheirRemoval() async throws {
        let (down, gone) = (LookupError("a", .failed("down")), LookupError("a", .noSuchHost))
        let script: [Table.Outcome] = [
            .success(["old"]), .failure(down), .success(["new"]), .failure(gone), .failure(down),
        ]
        let count = Counter()
        let table = Table(lifetime: .zero) { _, _ in script[count.next()] }
        for expected in ["old", "old", "new"] {
            #expect(try await records(table, "a") == [expected])
        }
        for error in [gone, down] { await #expect(throws: error) { try await records(table, "a") } }
    }

    @Test func forgetsTheNameThatIsOutOfUseLongest() async throws {
        let table = Table { name, _ in .success([name]) }
        for n in 0...Table.entriesMax { _ = try await records(table, "\(n)") }
        #expect(table.lastOutcome(of: "0") == nil && table.lastOutcome(of: "1") != nil)
    }

    private final class Counter: Sendable {
        private let count = Atomic(0)
        func next() -> Int { count.add(1, ordering: .relaxed).oldValue }
    }
}

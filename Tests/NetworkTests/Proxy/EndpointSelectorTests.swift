import Addresses
import Testing

@testable import Proxy

/// The order of endpoints, as a table of steps and the endpoints that a request may try after each.
@Suite struct EndpointSelectorTests {
    private enum Step {
        case list([String])
        case failed(String)
        case worked(String)
        /// Advances the clock by milliseconds.
        case pass(Int64)
    }

    private static let failureWait: Int64 = 5_000_000_000

    private func url(_ name: String) -> EndpointURL {
        EndpointURL(scheme: .http, host: name, port: 2379)
    }

    private func check(
        _ steps: [(Step, String)], sourceLocation: SourceLocation = #_sourceLocation
    ) {
        var selector = EndpointSelector(failureWait: Self.failureWait)
        var now: Int64 = 1_000_000_000
        for (number, (step, expected)) in steps.enumerated() {
            switch step {
            case .list(let names): _ = selector.update(names.map(url))
            case .failed(let name): selector.failed(url(name), "refused", now: now)
            case .worked(let name): selector.worked(url(name))
            case .pass(let milliseconds): now += milliseconds * 1_000_000
            }
            let found = selector.candidates(now: now).map(\.host).joined(separator: " ")
            #expect(found == expected, "after step \(number)", sourceLocation: sourceLocation)
        }
    }

    @Test func hasNoEndpointsAtFirst() { check([(.pass(1), "")]) }

    @Test func usesFirstEndpointUntilItFails() {
        check([
            (.list(["a", "b", "c"]), "a b c"), (.pass(60_000), "a b c"),
            (.failed("a"), "b c"), (.pass(4_999), "b c"),
            // The failed endpoint moves behind the one in use.
            (.pass(1), "b c a"), (.worked("a"), "b c a"), (.failed("b"), "c a"),
        ])
    }

    @Test func retriesSoonIfAllHaveFailed() {
        check([
            (.list(["a", "b"]), "a b"), (.failed("a"), "b"), (.pass(100), "b"),
            (.failed("b"), ""), (.pass(149), ""), (.pass(1), "a"), (.pass(100), "a b"),
            (.failed("a"), "b"), (.worked("b"), "b"), (.pass(5000), "b a"),
        ])
    }

    @Test func updateKeepsOrderAndFailures() {
        check([
            (.list(["a", "b", "c"]), "a b c"), (.failed("b"), "a c"),
            (.list(["d", "b", "c", "a"]), "a c d"), (.list(["c", "d"]), "c d"),
            // The earlier failure was forgotten when b left the list.
            (.list(["b", "c"]), "c b"),
        ])
    }

    @Test func updateReportsChanges() {
        var selector = EndpointSelector(failureWait: 1)
        #expect(selector.update([url("a"), url("b")]) == true)
        #expect(selector.update([url("b"), url("a")]) == false)
        #expect(selector.update([url("b"), url("c")]) == true)
        #expect(selector.update([url("b")]) == true)
    }

    @Test func supportsZeroFailureWait() {
        var selector = EndpointSelector(failureWait: 0)
        _ = selector.update([url("a")])
        selector.failed(url("a"), "refused", now: 5)
        #expect(selector.candidates(now: 5) == [url("a")])
    }

    @Test(arguments: [
        ("http://10.0.0.1:2379", "http://10.0.0.1:2379", true),
        ("http://10.0.0.1:2379", "http://10.0.0.1:2380", false),
        ("http://10.0.0.1:2379", "http://10.0.0.2:2379", false),
        ("http://0.0.0.0:2379", "http://10.0.0.7:2379", true),
        ("http://0.0.0.0:2379", "http://10.0.0.8:2379", false),
        ("http://:2379", "http://localhost:2379", true),
        ("http://0.0.0.0:2379", "http://127.0.0.1:2379", true),
        ("http://localhost:2379", "http://127.0.0.1:2379", true),
        ("http://127.0.0.1:2379", "http://127.0.0.2:2379", false),
        ("http://127.0.0.1:2379", "http://0.0.0.0:2379", true),
    ])
    func detectsOwnURLs(_ listening: String, _ url: String, _ isOwn: Bool) throws {
        let own = OwnEndpoints(listening: [try EndpointURL(listening)], machine: ["10.0.0.7"])
        #expect(own.contains(try EndpointURL(url)) == isOwn)
    }
}

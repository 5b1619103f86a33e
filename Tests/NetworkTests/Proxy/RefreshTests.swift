import Addresses
import NIOCore
import ProcessSupport
import Synchronization
import Testing

@testable import Proxy

@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct RefreshTests {
    private let unreachable = EndpointURL(scheme: .http, host: "127.0.0.1", port: 1)

    /// A cluster's published client URLs, which a test can change.
    private final class PublishedURLs: Sendable {
        private let urls: Mutex<[EndpointURL]>

        init(_ urls: EndpointURL...) { self.urls = Mutex(urls) }

        func set(_ new: EndpointURL...) { urls.withLock { $0 = new } }

        func peer() async throws -> FakeMember {
            try await FakeMember.start { [self] _ in
                .text(FakeMember.listing(of: urls.withLock { $0 }))
            }
        }
    }

    private func shown(_ proxy: TestProxy) async throws -> String {
        let answer = try await proxy.get("/v2/config/local/proxy")
        return String(answer[(answer.firstRange(of: "{")?.lowerBound ?? answer.endIndex)...])
    }

    /// The peer URLs in the list are unreachable. So every answer after the first shows that the
    /// proxy still asks the seed.
    @Test func refreshUpdatesEndpoints() async throws {
        let (a, b) = (try await FakeMember.answering("a"), try await FakeMember.answering("b"))
        let published = PublishedURLs(a.url)
        let seed = try await published.peer()
        let proxy = try await TestProxy.start([a.url]) {
            $0.seeds = [seed.url]
            $0.refreshInterval = .milliseconds(100)
        }
        #expect(try await proxy.get("/").hasSuffix("a"))
        published.set(a.url, b.url)
        try await Poll.until("b is known") { try await shown(proxy).contains(b.url.description) }
        published.set(b.url)
        try await Poll.until("a is removed") {
            try await shown(proxy) == "{\"endpoints\":[\"\(b.url)\"]}\n"
        }
        #expect(try await proxy.get("/").hasSuffix("b"))
        try await Poll.until("the connection to a is closed") { a.openCount == 0 }
        try await proxy.stop()
        await seed.stop()
    }

    @Test func refreshesAfterFailure() async throws {
        let member = try await FakeMember.answering("here")
        let published = PublishedURLs(unreachable)
        let seed = try await published.peer()
        let proxy = try await TestProxy.start([unreachable]) {
            $0.seeds = [seed.url]
            $0.refreshInterval = .seconds(3600)
        }
        published.set(member.url)
        #expect(try await proxy.get("/").hasPrefix("HTTP/1.1 503 "))
        try await Poll.until("the new endpoint is used") {
            try await proxy.get("/").hasSuffix("here")
        }
        try await proxy.stop()
        await seed.stop()
    }

    @Test func keepsEndpointsIfNoneArePublished() async throws {
        let member = try await FakeMember.answering("here")
        let published = PublishedURLs(member.url)
        let seed = try await published.peer()
        let proxy = try await TestProxy.start([member.url]) {
            $0.seeds = [seed.url]
            $0.refreshInterval = .milliseconds(100)
        }
        published.set()
        let before = seed.requests.count
        try await Poll.until("asked again") { seed.requests.count > before + 1 }
        #expect(try await proxy.get("/").hasSuffix("here"))
        try await proxy.stop()
        await seed.stop()
    }
}

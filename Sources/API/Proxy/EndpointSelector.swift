internal import Addresses

/// The members' client URLs, in the order in which a request tries them.
///
/// All requests go to the first endpoint as long as it works, so a client that writes and then
/// reads through the proxy reads its own write. An endpoint that fails moves to the end and is
/// skipped for `failureWait`. If all have failed, each is tried again after a shorter time, so that
/// a restarted member is found quickly.
///
/// Times are monotonic nanoseconds.
struct EndpointSelector {
    struct Failure: Equatable {
        var at: Int64
        var problem: String
    }

    struct Endpoint: Equatable {
        let url: EndpointURL
        /// The last failure, or nil if the endpoint works.
        var failure: Failure?
    }

    private(set) var endpoints: [Endpoint] = []
    private let failureWait: Int64
    /// How long a failed endpoint is skipped if there is no other.
    private let shortWait: Int64

    static let shortWaitMax: Int64 = 250_000_000

    init(failureWait: Int64) {
        precondition(failureWait >= 0, "a negative wait")
        self.failureWait = failureWait
        shortWait = min(failureWait, Self.shortWaitMax)
    }

    var urls: [EndpointURL] { endpoints.map(\.url) }

    /// Updates the list from the cluster's members. Known endpoints keep their position and
    /// failure. New ones follow in the order of `new`.
    ///
    /// Returns whether the set of endpoints has changed.
    mutating func update(_ new: [EndpointURL]) -> Bool {
        let kept = endpoints.filter { new.contains($0.url) }
        var all = kept
        for url in new where !all.contains(where: { $0.url == url }) {
            all.append(Endpoint(url: url, failure: nil))
        }
        let isChanged = all.count != endpoints.count || all.count != kept.count
        endpoints = all
        return isChanged
    }

    /// Returns the endpoints that a request may try, in order.
    func candidates(now: Int64) -> [EndpointURL] {
        let available = urls(waited: failureWait, now: now)
        return available.isEmpty ? urls(waited: shortWait, now: now) : available
    }

    /// Returns the endpoints that are not skipped, as in etcd's `/v2/config/local/proxy`.
    func available(now: Int64) -> [EndpointURL] { urls(waited: failureWait, now: now) }

    private func urls(waited wait: Int64, now: Int64) -> [EndpointURL] {
        endpoints.filter { endpoint in
            endpoint.failure.map { now - $0.at >= wait } ?? true
        }.map(\.url)
    }

    mutating func failed(_ url: EndpointURL, _ problem: String, now: Int64) {
        guard let position = endpoints.firstIndex(where: { $0.url == url }) else { return }
        var endpoint = endpoints.remove(at: position)
        endpoint.failure = Failure(at: now, problem: problem)
        endpoints.append(endpoint)
    }

    /// Prefers the other endpoints, but skips none.
    mutating func demote(_ url: EndpointURL) {
        guard let position = endpoints.firstIndex(where: { $0.url == url }) else { return }
        endpoints.append(endpoints.remove(at: position))
    }

    mutating func worked(_ url: EndpointURL) {
        guard let position = endpoints.firstIndex(where: { $0.url == url }),
            endpoints[position].failure != nil
        else { return }
        endpoints[position].failure = nil
    }
}

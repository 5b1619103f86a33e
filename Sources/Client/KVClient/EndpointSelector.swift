internal import Foundation
internal import Synchronization

/// Tracks the known endpoints and which of them to try first.
///
/// All requests go to one member as long as it answers, so a client reads its own writes.
final class EndpointSelector: Sendable {
    private struct State {
        var endpoints: [String]
        var preferred = 0
        var refreshedAt: ContinuousClock.Instant?
    }

    /// These endpoints are kept even if the cluster does not advertise them.
    private let configured: [String]
    private let state: Mutex<State>

    init(_ endpoints: [String]) throws(KVClientError) {
        guard !endpoints.isEmpty else { throw .configuration("no endpoint is given") }
        var normalized: [String] = []
        for endpoint in endpoints {
            guard let url = SocketEndpoint(endpoint)?.text ?? Self.normalized(endpoint) else {
                throw .configuration(
                    """
                    \(endpoint) is not a client URL. Write http://HOST:PORT, \
                    https://HOST:PORT or unix:///PATH, and set the user separately.
                    """
                )
            }
            if !normalized.contains(url) { normalized.append(url) }
        }
        configured = normalized
        state = Mutex(State(endpoints: normalized))
    }

    /// Returns the URL without trailing slashes; nil if it is not a valid server URL.
    private static func normalized(_ text: String) -> String? {
        guard let url = URL(string: text), let host = url.host, !host.isEmpty,
            url.scheme == "http" || url.scheme == "https", url.query == nil, url.user == nil
        else { return nil }
        var text = text[...]
        while text.hasSuffix("/") { text.removeLast() }
        return String(text)
    }

    var all: [String] { state.withLock { $0.endpoints } }

    /// All endpoints, the preferred one first.
    var inOrder: [String] {
        state.withLock { state in
            Array(state.endpoints[state.preferred...] + state.endpoints[..<state.preferred])
        }
    }

    /// Makes `endpoint` the first one that requests try.
    func prefer(_ endpoint: String) {
        state.withLock { state in
            if let index = state.endpoints.firstIndex(of: endpoint) { state.preferred = index }
        }
    }

    /// Moves on to the next endpoint if `endpoint` is the preferred one.
    func avoid(_ endpoint: String) {
        state.withLock { state in
            guard state.endpoints[state.preferred] == endpoint else { return }
            state.preferred = (state.preferred + 1) % state.endpoints.count
        }
    }

    /// Returns whether the member list is due for a refresh. If so, restarts the interval.
    func isDue(every interval: Duration) -> Bool {
        let now = ContinuousClock.now
        return state.withLock { state in
            if let refreshedAt = state.refreshedAt, now - refreshedAt < interval { return false }
            state.refreshedAt = now
            return true
        }
    }

    /// Records the client URLs that the cluster advertises.
    ///
    /// Ignores URLs whose scheme no configured endpoint has, so that a password meant for `https`
    /// is never sent over `http`.
    func learn(_ urls: [String]) {
        let schemes = Set(configured.map { $0.prefix { $0 != ":" } })
        let known = urls.compactMap(Self.normalized)
            .filter { schemes.contains($0.prefix { $0 != ":" }) && !configured.contains($0) }
        state.withLock { state in
            let preferred = state.endpoints[state.preferred]
            state.endpoints = configured + Set(known).sorted()
            state.preferred = state.endpoints.firstIndex(of: preferred) ?? 0
        }
    }
}

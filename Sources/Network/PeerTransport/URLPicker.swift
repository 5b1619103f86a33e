internal import Addresses

/// Chooses one of a peer's URLs, and the next one when it fails.
///
/// URLs can be changed before the peer moves. So the URL in use stays in the list, as the last,
/// until a stream from a new one is open:
///
///     http://a ──replaced by http://b──▶ http://b, then http://a ──b works──▶ http://b
struct URLPicker {
    /// Has `former` at the end.
    private(set) var all: [EndpointURL]
    private var position = 0
    /// The URL that was in use when the peer's URLs were replaced.
    private(set) var former: EndpointURL?
    /// New URLs to probe while `former` is in use.
    private var untried: [EndpointURL] = []

    init(_ urls: [EndpointURL]) {
        precondition(!urls.isEmpty, "a peer has at least one URL")
        all = urls
    }

    var current: EndpointURL { all[position] }

    /// The peer's present URLs.
    private var own: ArraySlice<EndpointURL> { former == nil ? all[...] : all.dropLast() }

    /// Moves to the next URL, unless another failure of `url` has done so already.
    mutating func failed(_ url: EndpointURL) {
        guard url == current else { return }
        position = (position + 1) % all.count
    }

    /// A stream from `url` is open.
    mutating func worked(_ url: EndpointURL) {
        // A dial from before the change has ended. POSTs and probes have to go there, too.
        if url == former, !untried.isEmpty { position = all.count - 1 }
        guard former != nil, own.contains(url) else { return }
        all.removeLast()
        (former, untried) = (nil, [])
        position %= all.count
    }

    /// Replaces the peer's URLs. Returns whether the current one changes.
    ///
    /// - Parameter isWorking: whether the current URL is in use. It stays current then.
    mutating func replace(with new: [EndpointURL], isWorking: Bool) -> Bool {
        precondition(!new.isEmpty, "a peer has at least one URL")
        guard !own.elementsEqual(new) else { return false }
        let old = current
        (all, former, untried) = (new, nil, [])
        if let index = new.firstIndex(of: old) {
            position = index
            return false
        }
        all.append(old)
        (former, untried) = (old, new)
        position = isWorking ? new.count : 0
        return !isWorking
    }

    /// The next new URL to probe; nil if the former one is not in use.
    mutating func nextUntried() -> EndpointURL? {
        guard current == former, !untried.isEmpty else { return nil }
        let next = untried.removeFirst()
        untried.append(next)
        return next
    }

    /// The peer answers at a new URL. Returns whether that is the current one now.
    ///
    /// The probes end here. Each move closes the streams, and the URL may give no new ones.
    mutating func use(_ url: EndpointURL) -> Bool {
        guard current == former, untried.contains(url), let index = all.firstIndex(of: url) else {
            return false
        }
        position = index
        untried = []
        return true
    }
}

internal import HTTPServer
internal import Logging
internal import NIOCore
internal import NIOHTTP1
internal import TextFormats

/// Refuses requests of web pages that may not use this member.
///
/// A browser lets any page send a form here. It names the page in the header `Origin` of each
/// request that may change something. Command-line tools and libraries send no such header.
struct WebPageGuard {
    let hostNames: HostNames
    let advertisedURLs: [String]

    /// Returns the answer to a request that a web page may not make; nil for all other requests.
    func refusal(of request: ClientRequest, isSecure: Bool, body: inout ByteWriter) -> Answer? {
        let headers = request.head.headers
        if !hostNames.admits(headers), !isSecure {
            body.append(text: HostNames.refusal(headers))
            return .page(.misdirected)
        }
        let mayChange = request.isWrite || request.mayBeMounted
        guard request.facts.hasOrigin, mayChange, request.grant == .none else { return nil }
        let origin = headers.first(name: "Origin")?.cut(toBytes: WebAddress.bytesMax) ?? ""
        guard !isOwn(origin, host: HostNames.host(headers)) else { return nil }
        RouteService.log.warning("refused a write of a web page", metadata: ["origin": "\(origin)"])
        body.append(
            jsonMessage: "a web page from \(origin) may not change anything here. If it should, "
                + "add \(origin) to --cors on every member")
        return .json(.forbidden)
    }

    /// Whether a page comes from this member's own address.
    ///
    /// - Parameter host: the host that the request was sent to.
    private func isOwn(_ origin: String, host: String) -> Bool {
        guard let page = WebAddress(origin) else { return false }
        if advertisedURLs.contains(where: { WebAddress($0) == page }) { return true }
        // The request goes where the page came from. That proves nothing if the host is a name,
        // because anyone can make a name resolve to this member.
        guard WebAddress(scheme: page.scheme, authority: host) == page else { return false }
        return page.host == "localhost" || hostNames.contains(page.host)
            || (try? SocketAddress(ipAddress: page.host, port: 0)) != nil
    }
}

package import Addresses
package import NIOHTTP1

extension HTTPRequestHead {
    /// Returns the head of a request from kvd to `url`, with `Host` and `User-Agent` first.
    package static func outgoing(
        _ method: HTTPMethod, _ path: String, at url: EndpointURL, headers: HTTPHeaders
    ) -> HTTPRequestHead {
        var all: HTTPHeaders = ["Host": url.hostAndPort, "User-Agent": "kvd"]
        all.add(contentsOf: headers)
        return HTTPRequestHead(version: .http1_1, method: method, uri: path, headers: all)
    }
}

import TextFormats

/// The URL of a port: scheme, host and port, or a unix socket.
///
///     http://10.0.0.1:2379   https://[fd00::1]:2379   unix://clients:0   unixs:///run/kvd.sock
///
/// Accepts what etcd accepts (`reference/cli.md` §3) and prints it identically, because member ids
/// are hashes of the printed form. An empty host is valid here. Two URLs are equal if their printed
/// forms are.
package struct EndpointURL: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The protocol on the connection. `unix` stands for `http`, and `unixs` for `https`.
    package enum Scheme: String, Sendable {
        case http
        case https
    }

    package let scheme: Scheme
    /// A name or address without brackets, or empty if the URL has none (`http://:2379`). The
    /// host of a unix socket is `localhost`.
    package let host: String
    /// The port's digits as written, possibly none (`http://host:`).
    package let portText: String
    /// The file of a unix socket, possibly relative to the working directory. nil for TCP.
    package let socketPath: String?
    /// The canonical form.
    package let description: String

    /// The port to listen on or connect to. The default is that of the scheme.
    package var port: UInt16 {
        // The initializer refuses numbers beyond UInt16, so this is nil only for an empty text.
        UInt16(portText) ?? (scheme == .http ? 80 : 443)
    }

    /// `host:port`, with brackets around an IPv6 address. A unix socket has only the host.
    package var hostAndPort: String {
        if isUnixSocket { return host }
        return host.utf8.contains(UInt8(ascii: ":"))
            ? "[\(host)]:\(portText)" : "\(host):\(portText)"
    }

    package var isUnixSocket: Bool { socketPath != nil }

    /// The socket's file, or `host:port`. URLs with the same address need the same socket.
    package var address: String { socketPath ?? hostAndPort }

    /// Whether the host is a wildcard address, which others cannot connect to.
    package var isUnspecifiedHost: Bool { host.isEmpty || host == "0.0.0.0" || host == "::" }

    package var isLoopbackHost: Bool {
        host == "localhost" || host == "::1" || host.hasPrefix("127.")
    }

    /// Parses one URL. Surrounding spaces are ignored.
    package init(_ text: String) throws(EndpointURLError) {
        let trimmed = text.trimmingSpaces()
        let parts = try URLSyntax(parsing: trimmed)
        guard parts.scheme != "unix", parts.scheme != "unixs" else {
            try self.init(socket: parts, trimmed)
            return
        }
        guard let scheme = Scheme(rawValue: parts.scheme) else {
            throw EndpointURLError(code: .scheme, url: trimmed)
        }
        guard let (host, port) = parts.hostAndPort else {
            throw EndpointURLError(code: .noHostAndPort, url: trimmed)
        }
        guard parts.path.isEmpty else { throw EndpointURLError(code: .path, url: trimmed) }
        guard port.isEmpty || UInt16(port) != nil else {
            throw EndpointURLError(code: .port, url: trimmed)
        }
        self.init(scheme, host, port, socketPath: nil, parts.description)
    }

    /// The size of `sun_path` without its closing zero.
    static let socketPathBytesMax = 107

    /// As in etcd, the file's name is everything after `//`, a port included.
    private init(socket parts: URLSyntax, _ text: String) throws(EndpointURLError) {
        let bytes = try Array(parts.authority.utf8) + parts.decodedPath()
        guard (1...Self.socketPathBytesMax).contains(bytes.count), !bytes.contains(0),
            parts.userInfo == nil, let path = String(validating: bytes, as: UTF8.self)
        else { throw EndpointURLError(code: .socketPath, url: text) }
        let scheme: Scheme = parts.scheme == "unix" ? .http : .https
        self.init(scheme, "localhost", "", socketPath: path, parts.description)
    }

    private init(
        _ scheme: Scheme, _ host: String, _ portText: String, socketPath: String?,
        _ description: String
    ) {
        (self.scheme, self.host, self.portText) = (scheme, host, portText)
        (self.socketPath, self.description) = (socketPath, description)
    }

    /// Creates a URL from valid parts, such as a listener's bound address.
    package init(scheme: Scheme, host: String, port: UInt16) {
        let isAddressV6 = host.utf8.contains(UInt8(ascii: ":"))
        self.scheme = scheme
        self.host = host
        portText = String(port)
        socketPath = nil
        let hostText = isAddressV6 ? "[\(host)]" : host
        description = "\(scheme.rawValue)://\(hostText):\(port)"
    }

    /// Parses a comma-separated list. Throws the first fault. The result is sorted, as in etcd.
    package static func list(_ text: String) throws(EndpointURLError) -> [EndpointURL] {
        var urls: [EndpointURL] = []
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            urls.append(try EndpointURL(String(part)))
        }
        return urls.sorted()
    }

    /// Parses a list of URLs, such as `peerURLs` of a request body. Throws if it is empty.
    package static func list(_ texts: [String]) throws(EndpointURLError) -> [EndpointURL] {
        guard !texts.isEmpty else { throw EndpointURLError(code: .noURLs, url: "") }
        var urls: [EndpointURL] = []
        for text in texts { urls.append(try EndpointURL(text)) }
        return urls.sorted()
    }

    /// As `list`, for a client's request. Members compare and log these URLs again and again.
    package static func list(requested texts: [String]) throws(EndpointURLError) -> [EndpointURL] {
        let long = texts.first { $0.utf8.count > 512 } ?? texts.dropFirst(64).first
        guard let long else { return try list(texts) }
        let reason = "a member can have 64 URLs of up to 512 bytes"
        throw EndpointURLError(code: .malformed(reason: reason), url: long.cut(toBytes: 64))
    }

    package static func == (a: EndpointURL, b: EndpointURL) -> Bool {
        a.description == b.description
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(description) }

    /// Compares the printed forms bytewise, as etcd does.
    package static func < (a: EndpointURL, b: EndpointURL) -> Bool {
        a.description.precedesBytewise(b.description)
    }
}

/// Why a URL is refused, in etcd's words.
package struct EndpointURLError: Error, Equatable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        /// The text is no URL. `reason` is that of Go's parser, which etcd uses.
        case malformed(reason: String)
        case scheme
        case noHostAndPort
        case path
        case port
        case noURLs
        case socketPath
    }

    package let code: Code
    package let url: String

    package init(code: Code, url: String) { (self.code, self.url) = (code, url) }

    package var description: String {
        switch code {
        case .malformed(let reason): "parse \(url.quotedAsGo): \(reason)"
        case .scheme: "URL scheme must be http or https: \(url)"
        case .noHostAndPort: "URL address does not have the form \"host:port\": \(url)"
        case .path: "URL must not contain a path: \(url)"
        case .port: "URL port must be a number from 0 to 65535: \(url)"
        case .noURLs: "no valid URLs given"
        case .socketPath:
            "URL must name a socket file with 1 to \(EndpointURL.socketPathBytesMax) bytes: \(url)"
        }
    }

    package var advice: String {
        switch code {
        case .scheme where url.isEmpty: "Give at least one URL, such as http://10.0.0.1:2379."
        case .scheme: "Write http:// or https:// before the host: http://\(url)"
        case .socketPath: "Write it like unix:///run/kvd/clients.sock."
        case .path: "Remove everything after the port, including a slash."
        case .malformed, .noHostAndPort, .port, .noURLs:
            "Write it like http://10.0.0.1:2379 or http://[fd00::1]:2379."
        }
    }
}

package import Addresses
package import V2API
package import MemberEngine
package import V2Store
internal import Platform
internal import TextFormats

/// The server side of `--discovery`: creates tokens and serves them until they expire.
///
///     GET /new?size=3 ─▶ PUT /_etcd/registry/TOKEN              dir, prevExist=false, ttl
///                        PUT /_etcd/registry/TOKEN/_config/size value=3
///                        ─▶ http://HOST/TOKEN
///     PUT /TOKEN/MEMBER ─▶ PUT /_etcd/registry/TOKEN/MEMBER     and, once the cluster is complete,
///                        PUT /_etcd/registry/TOKEN              dir, prevExist=true, no ttl
///
/// A token is a directory with a TTL, so the store itself removes it. The token of a complete
/// cluster is kept: the last update removes the TTL. It follows the last registration, so no
/// waiting member sees it. Source: `reference/discovery.md` §3.
package final class DiscoveryService: RequestRouter {
    package struct Settings: Equatable, Sendable {
        /// nil to keep tokens forever.
        package var tokenTTL: Duration?
        /// The URL before the token in answers, or nil to use the host that the client called.
        package var advertisedURL: ServiceURL?
        package var scheme: EndpointURL.Scheme

        package init(
            tokenTTL: Duration?, advertisedURL: ServiceURL?, scheme: EndpointURL.Scheme = .http
        ) {
            // Int64 nanoseconds end in the year 2262.
            self.tokenTTL = tokenTTL.map { min($0, .seconds(100 * 365 * 86_400)) }
            (self.advertisedURL, self.scheme) = (advertisedURL, scheme)
        }
    }

    static let sizeDefault = 3
    /// Larger than any cluster. A larger number is a typing error.
    static let sizeMax = 1000

    private let settings: Settings
    private let makeToken: () -> String

    package convenience init(_ settings: Settings) {
        self.init(settings, makeToken: Self.randomToken)
    }

    init(_ settings: Settings, makeToken: @escaping () -> String) {
        (self.settings, self.makeToken) = (settings, makeToken)
    }

    /// Returns 128 random bits in hexadecimal, so tokens cannot be guessed.
    private static func randomToken() -> String {
        var random = SystemRandomNumberGenerator()
        let words = [random.next(), random.next()] as [UInt64]
        return words.map { word in
            let digits = String(word, radix: 16)
            return String(repeating: "0", count: 16 - digits.count) + digits
        }.joined()
    }

    // MARK: - RequestRouter

    package func route(_ request: RoutedRequest, _ engine: Engine) -> RequestRoute {
        switch TokenRoute(method: request.method, path: request.path, query: request.query) {
        case .member: return .member
        case .robots: return .page(TextPage(.ok, "User-agent: *\nDisallow: /"))
        case .absent: return .page(TextPage(.notFound, "404 page not found\n"))
        case .methodNotAllowed(let allowed):
            return .page(
                TextPage(
                    .methodNotAllowed, "Method Not Allowed\n",
                    headerLines: "Allow: \(allowed)\r\n"))
        case .new: return new(request, engine)
        case .usage(let token): return usage(token, request, engine)
        case .token(let token, let rest):
            let query = request.query.isEmpty ? "" : "?\(request.query)"
            let key = "\(Discovery.registryPath)/\(token)"
            // Registering with an expired token must not recreate it without a size and a TTL.
            if request.method == "PUT" {
                guard engine.isReadable else { return .page(Self.catchingUp) }
                guard TokenState(token, engine) != nil else { return .noSuchKey(key) }
            }
            return .keys("/v2/keys\(key)\(rest)\(query)")
        }
    }

    package func writes(after event: Event, _ engine: Engine) -> [RoutedWrite] {
        let prefix = "/1\(Discovery.registryPath)/"
        let key = event.withKey { String(decoding: $0, as: UTF8.self) }
        guard key.hasPrefix(prefix) else { return [] }
        let token = key.dropFirst(prefix.utf8.count).prefix { $0 != "/" }
        guard let state = TokenState(String(token), engine), state.isComplete,
            state.expiration != nil
        else { return [] }
        return [RoutedWrite("\(Discovery.registryPath)/\(token)", mustExist: true)]
    }

    // MARK: - Pages

    private static let catchingUp = TextPage(
        .serviceUnavailable, "This member has just started and is catching up; try again.\n")

    private func new(_ request: RoutedRequest, _ engine: Engine) -> RequestRoute {
        let text =
            TokenRoute.value(of: "size", in: request.query)
            ?? TokenRoute.value(of: "size", in: request.form) ?? ""
        guard let size = text.isEmpty ? Self.sizeDefault : Int(text),
            1...Self.sizeMax ~= size
        else {
            return .page(
                TextPage(
                    .badRequest,
                    "size is \(text.quotedAsGo) and must be a number from 1 to \(Self.sizeMax)\n"))
        }
        guard let base = base(request) else {
            return .page(TextPage(.badRequest, "the header Host names no host\n"))
        }
        let token = makeToken()
        let key = "\(Discovery.registryPath)/\(token)"
        var writes: [RoutedWrite] = []
        var lines = ""
        if let time = settings.tokenTTL {
            writes.append(RoutedWrite(key, mustExist: false, timeToLive: time))
            let end = engine.clusterTime &+ engine.wallOffset &+ time.inNanoseconds
            lines = "X-Kvd-Token-Expires: \(CivilTime(unixNanoseconds: end).httpDate)\r\n"
        }
        writes.append(RoutedWrite("\(key)/_config/size", value: "\(size)", mustExist: false))
        return .write(
            writes, then: TextPage(.ok, "\(base)/\(token)", headerLines: lines),
            otherwise: TextPage(
                .serviceUnavailable,
                "Unable to generate token: this service has no quorum now; try again.\n"))
    }

    private func base(_ request: RoutedRequest) -> String? {
        if let url = settings.advertisedURL { return "\(url.endpoint)\(url.path)" }
        let text = "\(settings.scheme)://\(request.host)"
        guard let url = try? ServiceURL(text), url.path.isEmpty else { return nil }
        return text
    }

    private func usage(_ token: String?, _ request: RoutedRequest, _ engine: Engine) -> RequestRoute
    {
        guard request.method == "GET" || request.method == "HEAD" else {
            return .page(
                TextPage(
                    .methodNotAllowed, "Method Not Allowed\n",
                    headerLines: "Allow: GET,HEAD\r\n"))
        }
        let base = base(request) ?? "\(settings.scheme)://HOST"
        guard let token else {
            return .page(TextPage(.ok, UsagePage.text(base, lifetime: settings.tokenTTL)))
        }
        guard engine.isReadable else { return .page(Self.catchingUp) }
        guard TokenRoute.isToken(token), let state = TokenState(token, engine) else {
            return .page(
                TextPage(
                    .notFound,
                    "The token is unknown or expired. Get one: curl '\(base)/new?size=3'\n"))
        }
        return .page(
            TextPage(
                .ok,
                UsagePage.text(
                    "\(base)/\(token)", state, now: engine.clusterTime,
                    wallOffset: engine.wallOffset)))
    }
}

import DataDirTools
internal import KVClient

/// Formats a request as a curl command. The password is omitted, so curl prompts for it.
struct CurlLine: Sendable {
    let tls: TLSFiles
    let user: String?
    var sockets: [SocketEndpoint] = []

    func text(_ request: HTTPRequest) -> String {
        var words = ["curl"]
        if request.method != "GET" { words += ["-X", request.method] }
        let isV3 = request.url.contains("/v3/") && !request.url.contains("/v2/")
        if let user, !isV3 { words += ["--user", user] }
        if isV3, request.headers.contains(where: { $0.name == "Authorization" }) {
            words += ["-H", "Authorization: TOKEN"]
        }
        if let path = tls.trustedAuthorities { words += ["--cacert", path] }
        if let path = tls.certificate { words += ["--cert", path] }
        if let path = tls.key { words += ["--key", path] }
        for header in request.headers where header.name == "Content-Type" {
            // curl sends this content type by default.
            guard header.value != "application/x-www-form-urlencoded" else { continue }
            words += ["-H", "\(header.name): \(header.value)"]
        }
        if isV3, request.url.hasSuffix("/auth/authenticate") {
            words += ["--data-raw", #"{"name":"\#(user ?? "")","password":"PASSWORD"}"#]
        } else if let body = request.body, !body.isEmpty {
            var text = String(decoding: body, as: UTF8.self)
            if request.url.contains(isV3 ? "/auth/user/" : "/v2/auth/users/") {
                text.replace(/"password":"(?:[^"\\]|\\.)+"/, with: #""password":"PASSWORD""#)
            }
            words += ["--data-raw", text]
        }
        return (words + destination(request.url)).map(ByteText.shellWord).joined(separator: " ")
    }

    private func destination(_ url: String) -> [String] {
        for socket in sockets {
            guard let target = socket.target(of: url) else { continue }
            let scheme = socket.isSecure ? "https" : "http"
            return ["--unix-socket", socket.path, "\(scheme)://localhost" + target]
        }
        return [url]
    }

}

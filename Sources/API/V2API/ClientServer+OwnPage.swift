import ClientPort
import HTTPServer
import MemberEngine
import NIOCore
import NIOHTTP1
import RouteServer
import V2Store
import WebPage

/// The page `/ui/`, and what it asks about its user. It uses the other APIs like any client.
extension ClientServer {
    enum WebPageRoute {
        case file, access
        /// `/ui`, from where the page would not find its files.
        case withoutSlash
    }

    func webPage(
        _ route: WebPageRoute, _ request: ClientRequest, _ target: RequestTarget, ticket: Ticket
    ) -> Handling {
        guard configuration.webPage != .off else { return .answer(notFound()) }
        switch route {
        case .file: return .answer(file(target))
        case .access: return access(of: request, ticket: ticket)
        case .withoutSlash:
            var answer = Answer(.movedPermanently, nil)
            answer.location = Array("ui/".utf8)
            return .answer(answer)
        }
    }

    private func file(_ target: RequestTarget) -> Answer {
        let name = UnsafeRawBufferPointer(rebasing: target.path.dropFirst("/ui/".utf8.count))
        guard let file = WebPage.files.first(where: { name.elementsEqual($0.name.utf8) }) else {
            return notFound()
        }
        body.append(file.bytes)
        var answer = Answer(.ok, .other(file.contentType))
        answer.forbidsSniffing = true
        answer.extraLines = Array("\(WebPage.headerLines)".utf8)
        return answer
    }

    /// `GET /ui/access`: what the page may offer.
    ///
    ///     {"ui":"read","auth":true,"user":"app","read":["/app/*"],"write":[]}
    ///
    /// `user` is null without credentials. `read` and `write` are patterns of keys, as in roles.
    private func access(of request: ClientRequest, ticket: Ticket) -> Handling {
        var (user, isOn) = ([UInt8]?.none, false)
        var permissions = (read: [Array("/*".utf8)], write: [Array("/*".utf8)])
        do throws(AuthRefusal) {
            let instead = try check(request, ticket) { identity throws(AuthError) in
                isOn = true
                if case .user(let name, _) = identity { user = name }
                permissions = try gate.directory.permissions(of: identity, gate.tree)
                return true
            }
            if let instead { return instead }
        } catch {
            return .answer(answer(to: error))
        }
        body.append("{\"ui\":\"")
        body.append(text: configuration.webPage.rawValue)
        body.append(isOn ? "\",\"auth\":true,\"user\":" : "\",\"auth\":false,\"user\":")
        if let user { append(string: user) } else { body.append("null") }
        body.append(",\"read\":")
        append(strings: permissions.read)
        body.append(",\"write\":")
        append(strings: permissions.write)
        body.append("}\n")
        return .answer(.json(.ok))
    }

    private func append(strings: [[UInt8]]) {
        body.append("[")
        for (position, text) in strings.enumerated() {
            if position > 0 { body.append(",") }
            append(string: text)
        }
        body.append("]")
    }

    private func append(string: [UInt8]) {
        string.withUnsafeBytes { body.append(jsonString: $0) }
    }
}

internal import Foundation
internal import KVClient
internal import Synchronization

/// Calls of etcd 3's JSON API: POST with a JSON object, bytes as base64, long integers as text.
final class Etcd3API: Sendable {
    struct Nothing: Decodable {}

    private let endpoints: [String]
    private let transport: HTTPTransport
    private let credentials: KVClient.Credentials?
    private let token = Mutex<String?>(nil)
    /// `/v3`, or `/v3beta` with etcd 3.3.
    private let path: String

    /// Asks a server for its version, which determines the API path.
    init(
        _ endpoints: [String], _ tls: TLSFiles, _ credentials: KVClient.Credentials?
    ) async throws {
        let transport = try HTTPTransport(tls: tls, connectTimeout: .seconds(2))
        path = try await Self.path(endpoints, transport)
        (self.endpoints, self.transport, self.credentials) = (endpoints, transport, credentials)
    }

    private static func path(
        _ endpoints: [String], _ transport: HTTPTransport
    ) async throws -> String {
        struct Version: Decodable { var etcdserver: String }
        var reasons: [String] = []
        for endpoint in endpoints {
            let answer: HTTPAnswer
            do throws(TransportError) {
                answer = try await transport.send(
                    HTTPRequest("GET", endpoint + "/version"), headerTimeout: .seconds(5))
            } catch {
                reasons.append("\(endpoint): \(error)")
                continue
            }
            let version = try? JSONDecoder().decode(Version.self, from: Data(answer.body))
            let text = version?.etcdserver ?? "something else"
            let numbers = text.split(separator: ".").compactMap { Int($0) }
            guard numbers.count > 1, numbers[0] == 3, numbers[1] > 2 else {
                throw CommandError("\(endpoint) is \(text). Give an etcd of version 3.3 or later.")
            }
            return numbers[1] == 3 ? "/v3beta/" : "/v3/"
        }
        throw CommandError("no etcd 3 can be reached: \(reasons.joined(separator: "; "))")
    }

    /// A field of a request.
    enum Field: Encodable, Sendable {
        case bytes(String)
        case text(String)
        case flag(Bool)

        func encode(to encoder: any Encoder) throws {
            var container = encoder.singleValueContainer()
            switch self {
            case .bytes(let text): try container.encode(Data(text.utf8))
            case .text(let text): try container.encode(text)
            case .flag(let flag): try container.encode(flag)
            }
        }
    }

    func call(_ name: String, _ fields: [String: Field]) async throws(MirrorError) {
        _ = try await call(name, fields, Nothing.self)
    }

    func call<Answer: Decodable>(
        _ name: String, _ fields: [String: Field], _: Answer.Type
    ) async throws(MirrorError) -> Answer {
        if credentials != nil, token.withLock({ $0 }) == nil { try await authenticate() }
        var answer = try await post(name, fields)
        if answer.status == 401, credentials != nil {
            // A token lives for five minutes after its last use.
            try await authenticate()
            answer = try await post(name, fields)
        }
        guard answer.status == 200 else {
            throw .refused("\(name): \(String(decoding: answer.body.prefix(300), as: UTF8.self))")
        }
        guard let value = try? JSONDecoder().decode(Answer.self, from: Data(answer.body)) else {
            throw .refused("\(name): the answer is not etcd 3's")
        }
        return value
    }

    private func authenticate() async throws(MirrorError) {
        struct Answer: Decodable { var token: String }
        guard let credentials else { return }
        token.withLock { $0 = nil }
        let answer = try await post(
            "auth/authenticate",
            ["name": .text(credentials.user), "password": .text(credentials.password)])
        guard let body = try? JSONDecoder().decode(Answer.self, from: Data(answer.body)) else {
            throw .refused("etcd 3 does not take the user \(credentials.user) and the password")
        }
        token.withLock { $0 = body.token }
    }

    /// Tries the servers in order until one answers without a server error.
    private func post(
        _ name: String, _ fields: [String: Field]
    ) async throws(MirrorError) -> HTTPAnswer {
        let body: [UInt8]
        do { body = Array(try JSONEncoder().encode(fields)) } catch {
            throw .refused("\(name): \(error)")
        }
        var reasons: [String] = []
        for endpoint in endpoints {
            var request = HTTPRequest("POST", endpoint + path + name, body: body)
            request.headers = [("Content-Type", "application/json")]
            if let token = token.withLock({ $0 }) {
                request.headers.append(("Authorization", token))
            }
            do throws(TransportError) {
                let answer = try await transport.send(request, headerTimeout: .seconds(10))
                if answer.status < 500 { return answer }
                reasons.append("\(endpoint): HTTP status \(answer.status)")
            } catch {
                reasons.append("\(endpoint): \(error)")
            }
        }
        throw .unavailable(reasons.joined(separator: "; "))
    }
}

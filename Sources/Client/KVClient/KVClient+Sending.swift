internal import Foundation

/// A request that any member can serve.
struct APIRequest: Sendable {
    var method = "GET"
    /// The percent-encoded path, including the `/v2` prefix.
    var path: String
    var query = FormFields()
    /// Additional query parameters, already percent-encoded.
    var encodedQuery = ""
    var form: FormFields?
    /// Takes the place of `form`.
    var encodedForm: [UInt8]?
    var json: [UInt8]?

    init(_ method: String = "GET", path: String) { (self.method, self.path) = (method, path) }

    var isWrite: Bool { method != "GET" }

    func http(_ endpoint: String, _ credentials: KVClient.Credentials?) -> HTTPRequest {
        var request = HTTPRequest(method, endpoint + path)
        let parameters = [query.encoded, encodedQuery].filter { !$0.isEmpty }
        if !parameters.isEmpty { request.url += "?" + parameters.joined(separator: "&") }
        if let credentials { request.headers.append(credentials.basicHeader) }
        if let body = encodedForm ?? form.map({ Array($0.encoded.utf8) }) {
            request.headers.append(("Content-Type", "application/x-www-form-urlencoded"))
            request.body = body
        } else if let json {
            request.headers.append(("Content-Type", "application/json"))
            request.body = json
        }
        return request
    }
}

extension KVClient {
    /// Sends a request to the preferred member, and to the others if that one does not answer.
    ///
    /// A write that may have arrived is not repeated: it could be applied twice, or a comparison
    /// could fail because of its own first attempt.
    func send(_ request: APIRequest) async throws(KVClientError) -> HTTPAnswer {
        learnMembersIfDue()
        var failures: [EndpointFailure] = []
        for endpoint in await candidates() {
            let outcome: HTTPAnswer
            do throws(TransportError) {
                outcome = try await transport.send(
                    request.http(endpoint, configuration.credentials),
                    headerTimeout: configuration.answerTimeout)
            } catch {
                if error.kind == .cancelled { throw .cancelled }
                members.avoid(endpoint)
                let failure = EndpointFailure(endpoint, error.description)
                guard error.isUnsent || !request.isWrite else { throw .outcomeUnknown(failure) }
                failures.append(failure)
                continue
            }
            guard outcome.status >= 500 else {
                members.prefer(endpoint)
                return outcome
            }
            // This member has no leader. Another one may be in the majority partition.
            members.avoid(endpoint)
            let failure = EndpointFailure(endpoint, Self.problem(outcome))
            guard !request.isWrite else {
                // A change of members or users times out with a bare 500, and a proxy with these.
                let isOpen = [500, 502, 504].contains(outcome.status)
                guard isOpen, JSON.decode(EtcdError.self, outcome.body) == nil else {
                    return outcome
                }
                throw .outcomeUnknown(failure)
            }
            failures.append(failure)
        }
        throw .unreachable(failures)
    }

    /// Returns the error text of a response with status 500 or above.
    static func problem(_ answer: HTTPAnswer) -> String {
        if let error = JSON.decode(EtcdError.self, answer.body) { return "\(error)" }
        let message = JSON.decode(RefusalBody.self, answer.body)?.message
        return message ?? "HTTP status \(answer.status)"
    }

    func learnMembersIfDue() {
        guard configuration.learnsMembers, members.isDue(every: .seconds(60)) else { return }
        // Runs in the background, so the request does not wait. A failed refresh is retried after a
        // minute.
        Task { [weak self] in try? await self?.refreshEndpoints() }
    }

    /// Fetches the members' client URLs from the cluster and uses them for later requests.
    public func refreshEndpoints() async throws(KVClientError) {
        members.learn(try await listMembers().flatMap(\.clientURLs))
    }
}

/// The body of an error of the members and the users API.
struct RefusalBody: Decodable {
    var message: String
}

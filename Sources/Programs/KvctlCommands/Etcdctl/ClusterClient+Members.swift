internal import Foundation
internal import KVClient
internal import TextFormats

extension ClusterClient {
    func listMembers(
        until deadline: ContinuousClock.Instant?
    ) async throws(ClusterError) -> [Member] {
        struct Body: Decodable { var members: [Member]? }
        let answer = try await perform(ClusterRequest("GET", "/v2/members"), until: deadline)
        try expect(answer, 200)
        return try decode(Body.self, answer).members ?? []
    }

    func leader(until deadline: ContinuousClock.Instant) async throws(ClusterError) -> Member {
        let request = ClusterRequest("GET", "/v2/members/leader")
        let answer = try await perform(request, until: deadline)
        try expect(answer, 200)
        return try decode(Member.self, answer)
    }

    func addMember(
        peerURL: String, until deadline: ContinuousClock.Instant
    ) async throws(ClusterError) -> Member {
        var request = ClusterRequest("POST", "/v2/members")
        try request.setPeerURLs([peerURL])
        let answer = try await perform(request, until: deadline)
        try expect(answer, 201, 409)
        guard answer.status == 201 else { throw ClusterError(try message(answer)) }
        return try decode(Member.self, answer)
    }

    func updateMember(
        _ id: String, peerURLs: [String], until deadline: ContinuousClock.Instant
    ) async throws(ClusterError) {
        var request = ClusterRequest("PUT", "/v2/members/\(id)")
        try request.setPeerURLs(peerURLs)
        let answer = try await perform(request, until: deadline)
        try expect(answer, 204, 404, 409)
        guard answer.status == 204 else { throw ClusterError(try message(answer)) }
    }

    func removeMember(
        _ id: String, until deadline: ContinuousClock.Instant
    ) async throws(ClusterError) {
        let request = ClusterRequest("DELETE", "/v2/members/\(id)")
        try expect(try await perform(request, until: deadline), 204, 410)
    }

    // MARK: - Answers

    func expect(_ answer: HTTPAnswer, _ statuses: Int...) throws(ClusterError) {
        guard statuses.contains(answer.status) else {
            throw ClusterError("unexpected status code \(answer.status)")
        }
    }

    func decode<Body: Decodable>(
        _: Body.Type, _ answer: HTTPAnswer
    ) throws(ClusterError) -> Body {
        do { return try JSONDecoder().decode(Body.self, from: Data(answer.body)) } catch {
            // Go names the first byte that it did not expect.
            guard let first = answer.body.first(where: { $0 > 0x20 }) else {
                throw ClusterError("unexpected end of JSON input")
            }
            let character = Character(Unicode.Scalar(first))
            throw ClusterError("invalid character '\(character)' looking for beginning of value")
        }
    }

    func message(_ answer: HTTPAnswer) throws(ClusterError) -> String {
        struct Body: Decodable { var message: String? }
        return try decode(Body.self, answer).message ?? ""
    }
}

extension ClusterRequest {
    /// Checks the URLs as the server would, so that a wrong one is not sent.
    mutating func setPeerURLs(_ texts: [String]) throws(ClusterError) {
        var urls: [String] = []
        for text in texts.map({ $0.trimmingCharacters(in: .whitespacesAndNewlines) }) {
            let url = try GoURL(parsing: text)
            guard url.scheme == "http" || url.scheme == "https" else {
                throw ClusterError("URL scheme must be http or https: \(text)")
            }
            guard Self.hasPort(url.host) else {
                throw ClusterError(
                    "URL address does not have the form \"host:port\": \(text)")
            }
            guard url.path.isEmpty else {
                throw ClusterError("URL must not contain a path: \(text)")
            }
            urls.append(url.text)
        }
        contentType = "application/json"
        body = "{\"peerURLs\":[\(urls.sorted().map(JSONText.quoted).joined(separator: ","))]}"
    }

    private static func hasPort(_ host: String) -> Bool {
        if host.hasPrefix("[") { return host.contains("]:") }
        return host.count(where: { $0 == ":" }) == 1
    }
}

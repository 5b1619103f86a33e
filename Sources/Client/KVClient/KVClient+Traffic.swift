extension KVClient {
    /// The answer of `/v2/admin/top`.
    package struct Traffic: Codable, Sendable {
        package struct Row: Codable, Sendable {
            package let api: Int?
            package let name: String
            package let calls, writtenBytes, slowCalls, watches, totalBytes: Int
            package let writer: String?
        }

        package let ready: Bool
        package let members, missing: [String]
        package let clients, prefixes, keys, largest: [Row]
    }

    package func traffic() async throws(KVClientError) -> Traffic {
        let answer = try await send(APIRequest(path: "/v2/admin/top"))
        guard answer.status != 404 else {
            throw .refused(status: 404, message: "only kvd 0.4 and later count their calls")
        }
        guard answer.status < 300 else { throw refusal(answer) }
        guard let traffic = JSON.decode(Traffic.self, answer.body) else { throw notEtcd() }
        return traffic
    }
}

import Foundation
import KVClient
import TextFormats

/// `cluster-health`. Scripts take the third word of its last line.
enum HealthCommand {
    static func run(_ context: EtcdctlContext) async throws {
        let isEndless = context.own.bool("forever")
        if isEndless { Console.endWellOnInterrupt() }
        // Unlike the other commands, this one reports certificate errors as cluster errors.
        do throws(ClusterError) { _ = try context.transport() } catch {
            throw context.fail(error, code: 4)
        }
        let client = try context.unsyncedClient(showsEndpoints: true)
        let members: [Member]
        do throws(ClusterError) { members = try await client.listMembers(until: nil) } catch {
            Console.print("cluster may be unhealthy: failed to list members")
            throw context.fail(error, code: 4)
        }
        while true {
            var isHealthy = false
            for member in members { isHealthy = await check(member, client) || isHealthy }
            Console.print("cluster is \(isHealthy ? "healthy" : "unhealthy")")
            guard isEndless else { throw Exit(isHealthy ? 0 : 5) }
            Console.print("\nnext check after 10 second...\n")
            try await Task.sleep(for: .seconds(10))
        }
    }

    /// Prints the member's health and returns whether it is healthy.
    private static func check(_ member: Member, _ client: ClusterClient) async -> Bool {
        guard !member.clientURLs.isEmpty else {
            Console.print(
                "member \(member.id) is unreachable: no available published client urls")
            return false
        }
        for url in member.clientURLs {
            let answer: HTTPAnswer
            do throws(ClusterError) { answer = try await health(url, client) } catch {
                Console.print(
                    "failed to check the health of member \(member.id) on \(url): \(error)")
                continue
            }
            guard let isHealthy = verdict(answer.body) else {
                Console.print(
                    "failed to check the health of member \(member.id) on \(url): "
                        + "invalid character")
                continue
            }
            let word = isHealthy ? "healthy" : "unhealthy"
            Console.print("member \(member.id) is \(word): got \(word) result from \(url)")
            return isHealthy
        }
        let urls = member.clientURLs.joined(separator: " ")
        Console.print("member \(member.id) is unreachable: [\(urls)] are all unreachable")
        return false
    }

    private static func health(
        _ url: String, _ client: ClusterClient
    ) async throws(ClusterError) -> HTTPAnswer {
        let request = HTTPRequest("GET", url + "/health")
        do throws(TransportError) {
            // etcdctl has no timeout here and hangs on a stalled member.
            return try await client.transport.send(request, headerTimeout: .seconds(30))
        } catch {
            let endpoint = (try? GoURL(parsing: url)) ?? client.endpoints[0]
            let reason = ClusterError(error, endpoint)
            throw ClusterError("Get \(GoText.quoted(request.url)): \(reason)")
        }
    }

    /// Parses `{"health": "true"}` or `{"health": true}`. Returns nil for an invalid body.
    private static func verdict(_ body: [UInt8]) -> Bool? {
        struct Text: Decodable { var health: String? }
        struct Flag: Decodable { var health: Bool? }
        if let text = try? JSONDecoder().decode(Text.self, from: Data(body)) {
            return text.health == "true"
        }
        return (try? JSONDecoder().decode(Flag.self, from: Data(body))).map { $0.health == true }
    }
}

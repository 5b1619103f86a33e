import KVClient
import V3Model

/// A lock or an election of v3, as etcd's Go client keeps it.
///
/// Each contender has the key `NAME/<its lease in hex>`. The key that was created first holds the
/// lock, or leads.
struct LeaseQueue: Sendable {
    let client: KVClient.V3
    let prefix: [UInt8]

    init(_ client: KVClient.V3, name: [UInt8]) {
        (self.client, prefix) = (client, name + "/".utf8)
    }

    /// The value of the first key; nil if there is none.
    func firstValue() async throws(V3ClientError) -> String? {
        try await first().kvs.first.map { String(decoding: $0.value, as: UTF8.self) }
    }

    /// Reads the first key.
    ///
    /// - Parameter revision: 0 for the newest.
    func first(at revision: Int64 = 0) async throws(V3ClientError) -> RangeResponse {
        var request = request(.ascend)
        request.revision = revision
        return try await client.read("kv/range", request)
    }

    /// Reads the last key that was created at `revision` or before.
    func last(upTo revision: Int64) async throws(V3ClientError) -> RangeResponse {
        var request = request(.descend)
        request.maxCreateRevision = revision
        return try await client.read("kv/range", request)
    }

    private func request(_ order: RangeRequest.SortOrder) -> RangeRequest {
        let range = KeyRange(prefix: prefix)
        return RangeRequest(
            key: range.key, rangeEnd: range.end, limit: 1, sortOrder: order, sortTarget: .create)
    }

    /// Calls `show` with the first key, and again whenever it changes, until the task is cancelled.
    func observe(_ show: (RangeResponse) throws -> Void) async throws {
        var shown: Int64?
        func report(_ response: RangeResponse) throws {
            guard let revision = response.kvs.first?.modRevision, revision != shown else { return }
            shown = revision
            try show(response)
        }
        let start = try await first()
        try report(start)
        for try await event in client.watch(.prefix(.init(prefix)), after: start.header.revision) {
            var revisions: Set<Int64> = [0]
            if case .changes(let changes) = event { revisions = Set(changes.map(\.revision)) }
            for revision in revisions.sorted() { try report(await firstPatiently(at: revision)) }
        }
    }

    private func firstPatiently(at revision: Int64) async throws -> RangeResponse {
        var revision = revision
        while true {
            do { return try await first(at: revision) } catch {
                switch error {
                case .refused(.compacted): revision = 0
                case .unreachable: try await Task.sleep(for: Renewal.retryPause)
                default: throw error
                }
            }
        }
    }
}

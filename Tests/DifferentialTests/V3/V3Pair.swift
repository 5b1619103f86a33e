import Foundation
import ProcessSupport
import V3Model

/// The first answer of kvd that is not etcd's.
struct V3Difference: Error, CustomStringConvertible {
    let description: String

    init(_ request: Any, etcd: Any, kvd: Any) {
        description = "\(Self.brief(request))\netcd: \(Self.brief(etcd))\nkvd:  \(Self.brief(kvd))"
    }

    /// Leaves out module names, and fields that have their default.
    private static func brief(_ value: Any) -> String {
        "\(value)".replacingOccurrences(
            of: #"V3Model\.([A-Z]\w+\.)*|\w+: (0|false|\[\]|nil|"")(, |(?=\)))"#, with: "",
            options: .regularExpression)
    }
}

/// A response whose header names its server.
protocol HeadedResponse: WireMessage { var header: ResponseHeader { get set } }
extension RangeResponse: HeadedResponse {}
extension PutResponse: HeadedResponse {}
extension DeleteRangeResponse: HeadedResponse {}
extension TxnResponse: HeadedResponse {}
extension HeaderResponse: HeadedResponse {}
extension LeaseGrantResponse: HeadedResponse {}
extension WatchResponse: HeadedResponse {}
extension LockResponse: HeadedResponse {}
extension CampaignResponse: HeadedResponse {}
extension LeaderResponse: HeadedResponse {}

extension HeadedResponse {
    /// Keeps only whether the IDs and the term are there.
    var anonymous: Self {
        var copy = self
        copy.header = ResponseHeader(
            clusterID: min(header.clusterID, 1), memberID: min(header.memberID, 1),
            revision: header.revision, raftTerm: min(header.raftTerm, 1))
        return copy
    }
}

/// An etcd and a kvd that get the same calls.
final class V3Pair {
    let etcd: GRPCClient
    let kvd: GRPCClient
    /// Of etcd, such as `3.4.23`.
    let version: String
    private let clusters: [KvdCluster]
    private(set) var revision: Int64 = 1
    private(set) var callsCount = 0
    /// How often each error and each known difference came.
    var met: [String: Int] = [:]

    init(etcd program: URL) throws {
        let flags = [
            "--heartbeat-interval", "20", "--election-timeout", "200", "--max-txn-ops", "6",
        ]
        clusters = [
            try KvdCluster(size: 1, extra: flags, executable: program),
            try KvdCluster(size: 1, extra: flags),
        ]
        for cluster in clusters { try cluster.start(0) }
        for cluster in clusters {
            try waitUntil("a v3 read; the log:\n\(cluster.members[0]?.log ?? "")") {
                let client = try? GRPCClient(port: cluster.clientPorts[0])
                let read: RangeResponse? = try? client?.call(
                    "/etcdserverpb.KV/Range", RangeRequest(key: [1]))
                return read != nil
            }
        }
        etcd = try GRPCClient(port: clusters[0].clientPorts[0])
        kvd = try GRPCClient(port: clusters[1].clientPorts[0])
        let status: StatusResponse = try etcd.call(
            "/etcdserverpb.Maintenance/Status", EmptyMessage())
        version = status.version
    }

    /// Returns the common response, or nil for a common error. Throws if the answers differ.
    @discardableResult
    func call<Response: HeadedResponse>(
        _ path: String, _ request: some WireMessage, _: Response.Type
    ) throws -> Response? {
        func answer(of client: GRPCClient) throws -> Result<Response, V3Error> {
            do { return .success((try client.call(path, request) as Response).anonymous) } catch let
                error as V3Error
            { return .failure(error) }
        }
        let (expected, actual) = (try answer(of: etcd), try answer(of: kvd))
        callsCount += 1
        guard expected == actual else { throw V3Difference(request, etcd: expected, kvd: actual) }
        switch expected {
        case .success(let response):
            revision = response.header.revision
            return response
        case .failure(let error):
            met[error.message, default: 0] += 1
            return nil
        }
    }
}

import ProcessSupport
import Testing
import V3Model

extension KvdCluster {
    /// Returns a ready cluster, and a client of each member.
    static func operated(
        size: Int = 1, _ flags: [String] = []
    ) throws -> (KvdCluster, [OperatorClient]) {
        let cluster = try KvdCluster(
            size: size, extra: ["--heartbeat-interval", "50", "--election-timeout", "500"] + flags)
        try cluster.startAll()
        try cluster.waitReady()
        return (cluster, try (0..<size).map { try OperatorClient(cluster, $0) })
    }
}

/// Calls the services Lease, Cluster and Maintenance. It keeps its cluster running.
struct OperatorClient {
    let grpc: GRPCClient
    private let cluster: KvdCluster

    init(_ cluster: KvdCluster, _ member: Int) throws {
        try self.init(cluster, port: cluster.clientPorts[member])
    }

    init(_ cluster: KvdCluster, port: Int) throws {
        (self.cluster, grpc) = (cluster, try GRPCClient(port: port))
    }

    /// - Parameter method: such as `Lease/LeaseGrant`.
    func call<Response: WireMessage>(
        _ method: String, _ request: some WireMessage = EmptyMessage()
    ) throws -> Response {
        try grpc.call("/etcdserverpb.\(method)", request)
    }

    /// Returns the error of a call, or nil.
    func failure(_ method: String, _ request: some WireMessage = EmptyMessage()) throws -> V3Error?
    {
        do { _ = try call(method, request) as EmptyMessage } catch let error as V3Error {
            return error
        }
        return nil
    }

    func status() throws -> StatusResponse { try call("Maintenance/Status") }

    @discardableResult
    func grant(ttl: Int64, id: Int64 = 0) throws -> LeaseGrantResponse {
        try call("Lease/LeaseGrant", LeaseGrantRequest(ttl: ttl, id: id))
    }

    func timeToLive(_ id: Int64) throws -> LeaseTimeToLiveResponse {
        try call("Lease/LeaseTimeToLive", LeaseTimeToLiveRequest(id: id, keys: true))
    }

    func keepAlives() throws -> GRPCStream { try grpc.open("/etcdserverpb.Lease/LeaseKeepAlive") }
}

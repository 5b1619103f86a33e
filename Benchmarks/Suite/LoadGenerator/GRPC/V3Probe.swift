import V3Model

/// Single calls to one member, before and between loads.
package enum V3Probe {
    private static let patience = Duration.seconds(10)

    package static func takesWrite(_ endpoint: Endpoint) -> Bool {
        let request = PutRequest(key: Array("ready".utf8))
        return (call(endpoint, .put, request) as PutResponse?) != nil
    }

    package static func isLeader(_ endpoint: Endpoint) -> Bool {
        guard let status: StatusResponse = call(endpoint, .status, EmptyMessage()) else {
            return false
        }
        return status.leader == status.header.memberID
    }

    /// Returns the number of the loads' keys, or nil if the member does not serve reads.
    package static func keyCount(_ endpoint: Endpoint) -> Int? {
        let request = RangeRequest(
            key: V3Workload.prefix, rangeEnd: V3Workload.prefixEnd, countOnly: true)
        return (call(endpoint, .range, request) as RangeResponse?).map { Int($0.count) }
    }

    private static func call<Response: WireMessage>(
        _ endpoint: Endpoint, _ method: LoadClient.Method, _ request: some WireMessage
    ) -> Response? {
        try? LoadClient(V3Servers([endpoint.url]), links: [0])
            .call(method, request, within: patience)
    }
}

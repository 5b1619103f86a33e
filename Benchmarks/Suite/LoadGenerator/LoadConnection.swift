/// A connection that sends requests, with its unanswered ones.
final class LoadConnection {
    let link: Link
    /// Indexed by `Operation.rawValue`. They differ between endpoints because of the Host header.
    let templates: [RequestTemplate]
    var inFlight: InFlightQueue
    /// The status of the answer that is being received.
    var status = 0

    init(_ plan: BenchPlan, endpoint: Endpoint, token: Int) {
        link = Link(endpoint, token: token)
        templates = Operation.allCases.map {
            RequestTemplate($0, plan, host: endpoint.hostAndPort)
        }
        inFlight = InFlightQueue(depth: plan.pipelineDepth)
    }

    var hasRoom: Bool { link.isOpen && !link.isBlocked && !inFlight.isFull }
}

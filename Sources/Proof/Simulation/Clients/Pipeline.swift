import StateMachine
import MemberEngine
import Platform
import RaftModel

/// A client that sends a series of writes on one connection, without waiting for their answers.
struct Pipeline {
    static let path = Array("/1/pipelined".utf8)

    /// Begins above the connections of the other clients.
    fileprivate var connection: UInt32 = 1 << 16
    fileprivate var host = (slot: 0, incarnation: 0 as UInt32)
    fileprivate var sentCount: UInt32 = 0
    fileprivate var leftCount = 0
    /// The last acknowledged request of each connection. Members answer in the order of the log.
    fileprivate var acknowledged: [UInt32: UInt32] = [:]
}

extension Simulator {
    /// Opens a connection, unless the last one still sends.
    func beginPipeline() {
        let up = hosts.filter(\.takesClients)
        guard pipeline.leftCount == 0, !faultsAreOver, !up.isEmpty else { return }
        let host = clientRandom.pick(up)
        pipeline.connection += 1
        pipeline.host = (host.slot, host.incarnation)
        (pipeline.sentCount, pipeline.leftCount) = (0, 5 + clientRandom.below(25))
        schedule(.pipeline, after: 0)
    }

    func continuePipeline() {
        guard let host = runningHost(pipeline.host.slot, pipeline.host.incarnation),
            host.takesClients, host.pausedUntil <= now, let process = host.process
        else { return pipeline.leftCount = 0 }
        pipeline.sentCount += 1
        pipeline.leftCount -= 1
        let ticket = Ticket(connection: pipeline.connection, request: pipeline.sentCount)
        process.requests[ticket] = .pipelinedWrite
        host.advance()
        Request(method: .put, path: Pipeline.path, value: KeySpace.bytes(keys.newValue()))
            .withView { process.engine.propose(Proposal(.v2($0)), ticket: ticket) }
        host.needsTurn()
        guard pipeline.leftCount > 0 else { return }
        // The series lasts about as long as a change of leader.
        let roundTrip = Int64(conditions.delayMax + conditions.syncMicroseconds) * 1000
        schedule(.pipeline, after: clientRandom.around(roundTrip / 3))
    }

    func acknowledgePipelined(_ ticket: Ticket) throws(Violation) {
        coverage.count(.writePipelined)
        let last = pipeline.acknowledged.updateValue(ticket.request, forKey: ticket.connection)
        // A leader that runs etcd appends proposals in any order in which they arrive.
        guard let last, last > ticket.request, !scenario.conditions.speaksEtcd else { return }
        throw Violation(
            "a connection's writes keep their order",
            "write \(ticket.request) takes effect after write \(last)")
    }
}

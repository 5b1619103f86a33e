internal import ClientPort
internal import MemberEngine
internal import Monitoring
internal import NIOCore
internal import RouteServer

/// Serves the endpoints of the `MemberMonitor`, which works on the engine's event loop.
extension ClientServer {
    /// Returns nil if the reply comes later.
    func report(_ endpoint: MonitoringEndpoint, ticket: Ticket) -> MonitoringReply? {
        guard engine.local == nil else {
            return shared.monitor.value.reply(to: endpoint, requests: meter.counts)
        }
        if endpoint == .metrics {
            shared.requestCounts(on: eventLoop).assumeIsolated().whenSuccess { [self] counts in
                requestReport(endpoint, counts, ticket)
            }
        } else {
            requestReport(endpoint, meter.counts, ticket)
        }
        return nil
    }

    private func requestReport(
        _ endpoint: MonitoringEndpoint, _ counts: RequestCounts, _ ticket: Ticket
    ) {
        let server = NIOLoopBound(self, eventLoop: eventLoop)
        engine.run(ticket: ticket) { [shared] engine in
            shared.reads.report(to: engine)
            let reply = shared.monitor.value.reply(to: endpoint, requests: counts)
            return { server.value.receive(reply, ticket) }
        }
    }

    private func receive(_ reply: MonitoringReply, _ ticket: Ticket) {
        let isSent = connection(of: ticket)?.send(reply, number: ticket.request)
        if isSent != true, case .backup(let backup) = reply { backup.release() }
    }
}

extension Probe {
    init?(_ target: RequestTarget) {
        self.init(
            path: String(decoding: target.path, as: UTF8.self),
            query: String(decoding: target.query, as: UTF8.self))
    }
}

extension Answer {
    init(_ document: Document) {
        let status: Status =
            switch document.status {
            case .ok: .ok
            case .badRequest: .badRequest
            case .forbidden: .forbidden
            case .notImplemented: .notImplemented
            case .unavailable: .serviceUnavailable
            }
        self =
            switch document.format {
            case .json: Answer(status, .json)
            case .jsonWithClusterID: .json(status)
            case .jsonWithCharset: Answer(status, .jsonUTF8)
            case .text: Answer(status, .plainText)
            case .errorText: .page(status)
            case .metrics: Answer(status, .metrics)
            }
    }
}

extension BodyOpening {
    init(_ backup: Backup) {
        let facts = backup.stream.facts
        var answer = Answer.keys(
            .ok, storeIndex: facts.storeIndex,
            at: AppliedAt(raftIndex: facts.index, raftTerm: facts.term))
        answer.contentType = .bytes
        answer.extraLines = Array(backup.headerLines.utf8)
        self.init(answer: answer, stream: backup.stream, release: backup.release)
    }
}

import Cluster
import MemberDriver
import NIOCore
import PeerTransport
import RaftModel
import Sockets
import StateMachine
import TextFormats
import V3Model

/// Reads an `EtcdSample` from the pages that need no login and add nothing to the log.
struct EtcdSampler: Sendable {
    static let timeout = TimeAmount.seconds(2)

    let member: MemberID
    let route: EtcdClientPorts.Route
    let eventLoop: any EventLoop

    func sample(members: [Member]) -> EventLoopFuture<EtcdSample> {
        alarms().flatMap { alarms in
            get("/metrics").flatMapThrowing { body in
                let page = MetricsText(body)
                // A URL such as localhost leads to another server from here.
                guard page.value(of: "etcd_server_id{server_id=\"\(member)\"}") != nil,
                    let applied = page.count(of: "etcd_server_proposals_applied_total"),
                    let commit = page.count(of: "etcd_server_proposals_committed_total"),
                    let revision = page.count(of: "etcd_debugging_mvcc_current_revision"),
                    let auth = page.count(of: "etcd_debugging_auth_revision")
                else { throw EtcdAccessError("\(route.url) has no metrics of member \(member)") }
                let facts = EtcdFacts(
                    revision: Int64(revision), authRevision: auth, alarms: alarms, members: members)
                return EtcdSample(facts, appliedIndex: applied, commitIndex: commit)
            }
        }
    }

    /// The page names one alarm at a time.
    private func alarms() -> EventLoopFuture<Set<AlarmType>> {
        alarm(query: "").flatMap { first in
            guard let first else { return eventLoop.makeSucceededFuture([]) }
            return alarm(query: "&exclude=\(first == .corrupt ? "CORRUPT" : "NOSPACE")")
                .map { [first, $0 ?? first] }
        }
    }

    private func alarm(query: String) -> EventLoopFuture<AlarmType?> {
        get("/health?serializable=true" + query).flatMapThrowing { body in
            guard let reason = try? JSONValue(parsing: body).string("reason") else {
                throw EtcdAccessError("\(route.url) has no page /health")
            }
            return ["ALARM NOSPACE": .noSpace, "ALARM CORRUPT": .corrupt][reason]
        }
    }

    private func get(_ path: String) -> EventLoopFuture<[UInt8]> {
        PeerClient(eventLoop: eventLoop, security: route.security(usesHTTP2: false))
            .get(path, from: route.url, timeout: Self.timeout).map(\.body)
    }
}

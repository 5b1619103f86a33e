import ClientPort
import Cluster
import HTTPServer
import MemberEngine
import Monitoring
import NIOCore
import NIOHTTP1
import Passwords
import Platform
import RaftModel
import RouteServer
import StateMachine
import V2Store
import V3Store

/// The part of `kvctl top` and of the audit log that belongs to one connection.
struct ConnectionTraffic {
    fileprivate var client: TrafficClient?
    /// The user for whom `client` was made.
    fileprivate var user: [UInt8]?
    /// The last request that was counted.
    fileprivate var trace: TrafficMeter.Trace = (0, 0)
    /// The changes that wait for their answers, by the request's number.
    fileprivate var audited: [UInt32: AuditRecord] = [:]
}

extension ClientServer {
    /// Counts a request for keys that has passed the check of rights.
    @inline(__always)
    func countTraffic(_ keys: KeysRequest, key: UnsafeRawBufferPointer) {
        guard !keys.method.isRead || isObserved else { return }
        caller?.count(keys, key: key)
    }

    /// To be called about once a second.
    func drainTraffic() {
        guard let traffic else { return }
        for connection in traffic.isWatched ? events.connections : [] {
            guard let watch = connection.watch else { continue }
            var user: [UInt8]?
            if case .v2(.user(let name, _), _, _)? = watch.access { user = name }
            watch.path.withUnsafeBytes { path in
                traffic.countWatch(connection.client(as: user), key: ByteWriter.clientKey(path))
            }
        }
        traffic.drain()
        isObserved = traffic.isWatched || audit != nil
    }
}

extension V2Connection {
    fileprivate func client(as user: [UInt8]?) -> TrafficClient {
        if let client = traffic.client, traffic.user == user { return client }
        let client = TrafficClient(
            user: Self.text(user), commonName: Self.text(http.commonName), address: http.address)
        (traffic.client, traffic.user) = (client, user)
        return client
    }

    private static func text(_ bytes: [UInt8]?) -> String? {
        bytes.map { String(decoding: $0, as: UTF8.self) }
    }

    fileprivate func count(_ keys: KeysRequest, key: UnsafeRawBufferPointer) {
        guard let meter = server.traffic, !keys.method.isRead || meter.isWatched else { return }
        let bytes = keys.method.isRead ? 0 : key.count + keys.value.count
        traffic.trace = meter.count(client(as: server.gate.user), key: key, bytes: bytes)
    }

    // MARK: - While `ClientServer.isObserved`

    /// Logs a refusal, and remembers a change until its answer.
    func observe(_ request: ClientRequest, _ handling: Handling, _ number: UInt32) {
        guard let log = server.audit else { return }
        switch handling {
        case .answer(let answer)
        where answer.status == .unauthorized || answer.status == .tooManyRequests:
            log.write(record(of: request, isRefused: true), result: "refused")
        case .proposed, .changesAuth, .report(.backup):
            traffic.audited[number] = record(of: request, isRefused: false)
        default: break
        }
    }

    /// Takes the key from the event, because a POST makes its name. The same holds for a member.
    func observe(_ outcome: Outcome, _ number: UInt32) {
        switch outcome {
        case .memberChange(_, .success(.added(let member))),
            .memberChange(_, .success(.updated(let member))):
            traffic.audited[number]?.member = "\(member.id)"
            traffic.audited[number]?.peerURLs = member.peerURLs
        case .memberChange(_, .success(.removed(let id))): traffic.audited[number]?.member = "\(id)"
        default: break
        }
        guard case .applied(.v2Event(let event), _) = outcome, traffic.audited[number]?.key != nil
        else { return }
        traffic.audited[number]?.key = event.withKey { Array(ByteWriter.clientKey($0)) }
        traffic.audited[number]?.number = event.index
    }

    func observe(_ answer: Answer, _ note: RequestNote, _ number: UInt32) {
        if let record = traffic.audited.removeValue(forKey: number) {
            let status = answer.status.rawValue
            server.audit?.write(record, result: status < 300 ? "ok" : "status \(status)")
        }
        let start = RequestStart(note)
        guard let meter = server.traffic, meter.isWatched, start.at != 0, start.kind != .watch,
            start.kind.keysMethod != nil,
            MachineClock.monotonicNanoseconds - start.at > TrafficMeter.slowNanoseconds
        else { return }
        meter.countSlow(traffic.trace)
    }

    /// The engine may still apply the changes of a client that has left.
    func observeEnd() {
        for (_, record) in exchange(&traffic.audited, with: [:]).sorted(by: { $0.key < $1.key }) {
            server.audit?.write(record, result: "unknown: the client has left")
        }
    }

    private func record(of request: ClientRequest, isRefused: Bool) -> AuditRecord {
        let path = request.head.target.withUnsafeReadableBytes { line -> [UInt8] in
            server.pathScratch.removeAll()
            return RequestTarget.parse(line, scratch: &server.pathScratch).map { Array($0.path) }
                ?? []
        }
        let isKey = path.starts(with: "/v2/keys".utf8)
        // Without auth, a name in a header proves nothing.
        let isNameChecked = isRefused || (!isKey && server.engine.v3Outline.users.isEnabled)
        let header = isNameChecked ? request.head.authorization : nil
        let named = header.flatMap { BasicCredentials(header: $0) }?.name
        var record = AuditRecord(
            api: 2, user: Self.text(named?.prefix(256).map(\.self) ?? server.gate.user),
            commonName: Self.text(http.commonName), address: http.address,
            action: request.head.method.rawValue.lowercased())
        if isKey {
            record.key = Array(path.dropFirst("/v2/keys".utf8.count))
        } else {
            record.target = Self.text(path)
        }
        return record
    }
}

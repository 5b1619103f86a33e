import ClientPort
import GRPCServer
import Monitoring
import NIOCore
import TextFormats
import V3Model
import V3Store

/// A call of a member with `--audit-log`. It logs a refusal, and a change that is no entry of v3.
/// `AuditedWrite` logs the others.
final class AuditedCall: Call {
    private let call: any Call
    private let log: AuditLog
    private(set) var record: AuditRecord
    /// Set when the result is in the log already.
    var isLogged = false

    /// These are logged whatever their result.
    private static let alwaysLogged: Set<String> = [
        "MemberAdd", "MemberRemove", "MemberUpdate", "MemberPromote", "MoveLeader", "Snapshot",
        "Adopt",
    ]

    /// Returns the methods, with every call wrapped.
    static func wrapping(_ methods: [String: Method], _ log: AuditLog) -> [String: Method] {
        var wrapped = methods
        for (path, method) in methods {
            let name = String(path.split(separator: "/").last ?? "")
            switch method {
            case .unary(let serve): wrapped[path] = .unary { serve(AuditedCall($0, name, log), $1) }
            case .streaming(let open):
                wrapped[path] = .streaming { open(AuditedCall($0, name, log)) }
            }
        }
        return wrapped
    }

    private init(_ call: any Call, _ method: String, _ log: AuditLog) {
        (self.call, self.log) = (call, log)
        record = AuditRecord(
            api: 3, user: nil, commonName: call.metadata.commonName,
            address: call.metadata.address, action: method)
    }

    /// A cancellation or a deadline ends the inner call without `finish`.
    deinit {
        guard !isLogged, Self.alwaysLogged.contains(record.action) else { return }
        log.write(record, result: "unknown: the client has left")
    }

    /// Notes who calls, and for which keys.
    func describe(_ request: some WireMessage, by caller: Result<Caller, V3Error>) {
        record.user = try? caller.get().username
        var range: KeyRange?
        switch request {
        case let read as RangeRequest: range = read.range
        case let watch as WatchCreateRequest: range = watch.range
        case let put as PutRequest: range = KeyRange(key: put.key)
        case let deletion as DeleteRangeRequest: range = deletion.range
        case let txn as TxnRequest: range = txn.compare.first?.range
        case let login as AuthenticateRequest: record.user = login.name.cut(toBytes: 256)
        case let addition as MemberAddRequest: describe(peerURLs: addition.peerURLs)
        case let update as MemberUpdateRequest:
            describe(member: update.id)
            describe(peerURLs: update.peerURLs)
        case let removal as MemberRemoveRequest: describe(member: removal.id)
        case let promotion as MemberPromoteRequest: describe(member: promotion.id)
        case let move as MoveLeaderRequest: describe(member: move.targetID)
        default: break
        }
        (record.key, record.rangeEnd) = (range?.key, range?.end ?? [])
    }

    func describe(member id: UInt64) {
        record.member = String(id, radix: 16)
        record.target = record.member
    }

    /// The caller may have no rights, so its text is cut.
    private func describe(peerURLs: [String]) {
        record.peerURLs = peerURLs.prefix(8).map { $0.cut(toBytes: 256) }
    }

    static func isRefusal(code: UInt8, message: String) -> Bool {
        code == 7 || code == 16
            || [V3Error.userNameEmpty, .authFailed, .userHasNoPassword].contains {
                $0.message == message
            }
    }

    /// A stream goes on after it has refused a watcher.
    func refuse(
        _ request: WatchCreateRequest, by caller: Result<Caller, V3Error>, with error: V3Error
    ) {
        guard Self.isRefusal(code: error.code, message: error.message) else { return }
        describe(request, by: caller)
        log.write(record, result: "refused")
    }

    func finish(_ status: CallStatus) {
        if !isLogged, isOpen, Self.isRefusal(code: status.code, message: status.message) {
            log.write(record, result: "refused")
            isLogged = true
        } else if !isLogged, Self.alwaysLogged.contains(record.action) {
            log.write(record, result: status.code == 0 ? "ok" : status.message)
            isLogged = true
        }
        call.finish(status)
    }

    // MARK: - The rest of Call

    var metadata: CallMetadata { call.metadata }
    var isOpen: Bool { call.isOpen }
    var isWritable: Bool { call.isWritable }
    var isShortOfMemory: Bool { call.isShortOfMemory }

    var mayCommit: Bool {
        get { call.mayCommit }
        set { call.mayCommit = newValue }
    }

    var presence: CallerPresence {
        get { call.presence }
        set { call.presence = newValue }
    }

    var isReadingPaused: Bool {
        get { call.isReadingPaused }
        set { call.isReadingPaused = newValue }
    }

    func limitStall() { call.limitStall() }

    func observe(_ observation: CallObservation) { call.observe(observation) }

    func send(size: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
        call.send(size: size, fill)
    }

    func send(size: Int, pieces: @escaping MessagePieces) {
        call.send(size: size, pieces: pieces)
    }
}

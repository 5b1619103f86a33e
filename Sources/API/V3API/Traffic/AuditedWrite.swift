import MemberEngine
import Monitoring
import StateMachine
import V3Model
import V3Store

/// A v3 entry on its way through the log. Its result is logged also if its client has left.
struct AuditedWrite {
    private let log: AuditLog
    private let call: AuditedCall?
    private let command: V3Command
    private var base: AuditRecord
    private let lacksUser: Bool

    private static let rejectedRecordsMax = 16

    /// - Parameter call: nil if the member acts for a client that has left.
    init(_ entry: V3Entry, _ call: AuditedCall?, _ log: AuditLog, isAuthOn: Bool) {
        lacksUser = isAuthOn && entry.header.username.isEmpty
        (self.log, self.call, command) = (log, call, entry.command)
        base = AuditRecord(
            api: 3, user: entry.header.username, commonName: call?.record.commonName,
            address: call?.record.address ?? "", action: call?.record.action ?? "Txn")
    }

    func finish(_ outcome: Outcome) {
        finish(outcome.ofCommand.map { $0.resolved(readsKeys: false) })
    }

    func finish(_ result: Result<V3Result, V3Error>) {
        call?.isLogged = true
        var (text, response, isRejected) = ("ok", V3Result?.none, false)
        switch result {
        case .success(let answer): response = answer
        case .failure(let error):
            let isRefusal = AuditedCall.isRefusal(code: error.code, message: error.message)
            text = isRefusal ? "refused" : error.message
            // After these codes a user's entry may still be applied.
            isRejected = lacksUser || ![1, 4, 14].contains(error.code)
        }
        let all = records(response, isRefused: text == "refused")
        for record in isRejected ? Self.cut(all) : all { log.write(record, result: text) }
    }

    /// Some errors come before the check of the caller's rights, so anybody can cause them.
    private static func cut(_ records: [AuditRecord]) -> [AuditRecord] {
        var kept = Array(records.prefix(rejectedRecordsMax))
        for position in kept.indices { kept[position].cut() }
        if kept.count < records.count { kept[kept.count - 1].isCut = true }
        return kept
    }

    /// - Parameter response: nil after an error.
    private func records(_ response: V3Result?, isRefused: Bool) -> [AuditRecord] {
        var record = base
        switch (command, response) {
        case (.put(let put), .put(let done)?):
            return records([.put(put)], [.put(done)], at: done.header.revision)
        case (.deleteRange(let range), .deleteRange(let done)?):
            return records([.deleteRange(range)], [.deleteRange(done)], at: done.header.revision)
        case (.txn(let txn), .txn(let done)?):
            return records([.txn(txn)], [.txn(done)], at: done.header.revision)
        case (.put(let put), _): return records([.put(put)], [], at: nil)
        case (.deleteRange(let range), _): return records([.deleteRange(range)], [], at: nil)
        case (.txn(let txn), _): return records(txn.success + txn.failure, [], at: nil)
        case (.compaction(let request), _): record.target = "\(request.revision)"
        case (.leaseRevoke(let request), _): record.target = String(request.id, radix: 16)
        case (.auth(.authenticate(let login)), _): record.user = login.name
        case (.auth(let change), _): record.target = change.subject
        case (.alarm, _): break
        // These change no key.
        case (.leaseGrant, _), (.leaseCheckpoint, _), (.other, _): return isRefused ? [record] : []
        }
        return [record]
    }

    /// Returns a record for each put and deletion of the branches that were taken.
    private func records(
        _ operations: [RequestOp], _ responses: [ResponseOp], at revision: Int64?
    ) -> [AuditRecord] {
        operations.enumerated().flatMap { position, operation -> [AuditRecord] in
            let response = position < responses.count ? responses[position] : .empty
            var record = base
            record.number = revision.map { UInt64(clamping: $0) }
            switch operation {
            case .put(let put): (record.action, record.key) = ("Put", put.key)
            case .deleteRange(let range):
                (record.action, record.key, record.rangeEnd) = (
                    "DeleteRange", range.key, range.rangeEnd
                )
                if case .deleteRange(let done) = response { record.deleted = done.deleted }
            case .txn(let nested):
                guard case .txn(let done) = response else {
                    return records(nested.success + nested.failure, [], at: revision)
                }
                return records(
                    done.succeeded ? nested.success : nested.failure, done.responses, at: revision)
            case .range, .empty: return []
            }
            return [record]
        }
    }
}

extension AuthCommand {
    /// The user or role that it changes, and the role that a user gets or loses.
    fileprivate var subject: String? {
        switch self {
        case .enable, .disable, .authenticate: nil
        case .userAdd(let request): request.name
        case .userDelete(let request): request.name
        case .userChangePassword(let request): request.name
        case .userGrantRole(let request): "\(request.user) \(request.role)"
        case .userRevokeRole(let request): "\(request.name) \(request.role)"
        case .roleAdd(let request): request.name
        case .roleDelete(let request): request.role
        case .roleGrantPermission(let request): request.name
        case .roleRevokePermission(let request): request.role
        }
    }
}

import Cluster
import V3Model
import V3Store

/// Gives the entries that etcd's database lacks the effect that they had in etcd.
///
/// etcd's releases differ in what they refuse, and the log names only the minor version. A write
/// that takes effect reaches the database within 100 ms, or at a clean stop. A refused one can stay
/// behind its end for ever. So an entry that any release refuses is refused, and noted as a doubt.
///
/// In a `SharedLog` the release is known. Each entry then has the effect that it has on an etcd of
/// that release which has not proposed it.
package struct EtcdReplay: Sendable {
    private static let doubtsMax = 20
    /// From this version on, all releases and members make all checks.
    private static let strictVersion = SemanticVersion(3, 7)
    /// Earlier versions check no rights once they have applied an alarm.
    private static let rightsUnderAlarmVersion = SemanticVersion(3, 6)

    /// This member's own. Those of a shared log go before them.
    let ownFlags: SharedLog.Flags
    private var doubts: [EtcdDoubt] = []
    /// An entry that takes several turns is asked for in each of them.
    private var last: (index: UInt64, translation: Result<V3Entry, V3Error>)?

    init(_ options: StateOptions) {
        ownFlags = SharedLog.Flags(
            leaseTTLMin: options.etcdLeaseTTLMin, learnersMax: options.etcdLearnersMax)
    }

    /// The flags by which entries are applied.
    func flags(of log: SharedLog) -> SharedLog.Flags { log.flags ?? ownFlags }

    mutating func stateReplaced() { last = nil }

    /// Returns the first doubts since the last call.
    package mutating func takeDoubts() -> [EtcdDoubt] { exchange(&doubts, with: []) }

    /// Returns the entry to apply in place of etcd's, or its refusal.
    ///
    /// - Parameters:
    ///   - view: the state before the entry.
    ///   - version: the cluster's, or nil if it is not decided.
    mutating func translate(
        _ entry: V3Entry, at index: UInt64, in view: V3View, version: SemanticVersion?,
        hasPeers: Bool
    ) -> Result<V3Entry, V3Error> {
        if let last, last.index == index { return last.translation }
        let result = translation(of: entry, at: index, in: view, version, hasPeers: hasPeers)
        last = (index, result)
        return result
    }

    private mutating func translation(
        of entry: V3Entry, at index: UInt64, in view: V3View, _ version: SemanticVersion?,
        hasPeers: Bool
    ) -> Result<V3Entry, V3Error> {
        let release = view.sharedLog.release
        let version = release?.version ?? version
        let isStrict = version.map { $0 >= Self.strictVersion } ?? false
        var entry = entry
        if release?.waivesRightsUnderAlarms == true, !view.keys.alarms.isEmpty,
            view.sharedLog.alarmEffect.waivesRights
        {
            entry.waiveRights()
        }
        switch entry.command {
        case .leaseGrant(var grant):
            grant.ttl = max(grant.ttl, flags(of: view.sharedLog).leaseTTLMin)
            entry.command = .leaseGrant(grant)
        case .leaseRevoke(let request) where view.keys.keyCount(ofLease: request.id) == 0:
            // etcd checks only the rights for the keys.
            entry.waiveRights()
        case .txn(let txn) where hasPeers && !isStrict && txn.hasWrites:
            guard txn.hasFailingRange(for: entry.header.caller, in: view) else { break }
            // The members that have not proposed it drop the ranges, as they need no answer.
            entry.command = .txn(txn.mapped { if case .range = $0 { .empty } else { $0 } })
            if release == nil { note(.failingRange, at: index) }
        default: break
        }
        if let release { return Self.follow(release.rules, for: entry, in: view) }
        guard let kind = Self.disputedRefusal(of: entry, in: view, version) else {
            return .success(entry)
        }
        if !isStrict || kind == .nestedPutWithoutSpace { note(kind, at: index) }
        return .failure(kind == .nestedPutWithoutSpace ? .noSpace : .permissionDenied)
    }

    private static func follow(
        _ rules: EtcdRelease.Rules, for entry: V3Entry, in view: V3View
    ) -> Result<V3Entry, V3Error> {
        switch entry.command {
        case .txn(let txn):
            if rules.refusesNestedPutWithoutSpace, view.keys.hasAlarm(.noSpace),
                view.sharedLog.alarmEffect != .lifted, txn.hasOnlyNestedPuts
            {
                return .failure(.noSpace)
            }
            guard view.users.isEnabled, !rules.checksPutDetails else { break }
            let checked = txn.withPlainPuts(keepsNested: rules.checksNestedRights)
            guard view.permits(.txn(checked), for: entry.header.caller) else { break }
            var permitted = entry
            permitted.waiveRights()
            return .success(permitted)
        case .auth(.roleGrantPermission(let request)) where request.perm?.namesNoKey == true:
            return .failure(.invalidAuthManagement)
        default: break
        }
        return .success(entry)
    }

    /// Returns why only some releases refuse the entry, or nil if all treat it alike.
    private static func disputedRefusal(
        of entry: V3Entry, in view: V3View, _ version: SemanticVersion?
    ) -> EtcdDoubt.Kind? {
        let caller = entry.header.caller
        guard view.permits(entry.command, for: caller) else {
            if case .txn(let txn) = entry.command,
                view.permits(.txn(txn.withPlainPuts(keepsNested: false)), for: caller)
            {
                return .rightsInTransaction
            }
            let isChecked = version.map { $0 >= rightsUnderAlarmVersion } ?? false
            return view.keys.alarms.isEmpty || isChecked ? nil : .rightsUnderAlarm
        }
        switch entry.command {
        case .txn(let txn) where view.keys.hasAlarm(.noSpace) && txn.hasOnlyNestedPuts:
            return .nestedPutWithoutSpace
        case .auth(.roleGrantPermission(let request)):
            return request.perm?.namesNoKey == true ? .emptyPermission : nil
        default: return nil
        }
    }

    /// Keeps one doubt for each entry.
    package mutating func note(_ kind: EtcdDoubt.Kind, at index: UInt64) {
        guard doubts.count < Self.doubtsMax, doubts.last?.index != index else { return }
        doubts.append(EtcdDoubt(index: index, kind: kind))
    }
}

extension V3Entry {
    fileprivate mutating func waiveRights() {
        (header.username, header.authRevision) = (
            Caller.member.username, Caller.member.authRevision
        )
    }
}

extension Permission {
    fileprivate var namesNoKey: Bool { key.isEmpty || range.isEmpty }
}

extension V3View {
    fileprivate func permits(_ command: V3Command, for caller: Caller) -> Bool {
        (try? users.authorize(command, by: caller) { keys.firstKey(ofLease: $0, from: $1) }) != nil
    }
}

extension TxnRequest {
    private var operations: [RequestOp] { success + failure }

    fileprivate func mapped(_ change: (RequestOp) -> RequestOp) -> TxnRequest {
        var txn = self
        (txn.success, txn.failure) = (success.map(change), failure.map(change))
        return txn
    }

    /// Older releases skip nested transactions, and `prev_kv` and the lease of a put.
    fileprivate func withPlainPuts(keepsNested: Bool) -> TxnRequest {
        mapped { operation in
            switch operation {
            case .put(let put): .put(PutRequest(key: put.key))
            case .txn(let inner):
                keepsNested ? .txn(inner.withPlainPuts(keepsNested: true)) : .empty
            default: operation
            }
        }
    }

    fileprivate var hasWrites: Bool {
        operations.contains { if case .range = $0 { false } else { true } }
    }

    private var hasOwnPut: Bool {
        operations.contains { if case .put = $0 { true } else { false } }
    }

    /// Decoding has limited the depth.
    var hasOnlyNestedPuts: Bool {
        !hasOwnPut
            && operations.contains {
                if case .txn(let inner) = $0 {
                    inner.hasOwnPut || inner.hasOnlyNestedPuts
                } else {
                    false
                }
            }
    }

    /// Whether one of its own ranges is compacted, in the future or not permitted.
    fileprivate func hasFailingRange(for caller: Caller, in view: V3View) -> Bool {
        operations.contains { operation in
            guard case .range(let request) = operation else { return false }
            let revision = request.revision
            let isChecked = view.sharedLog.release?.isExact == false ? revision > 0 : revision != 0
            return revision > view.keys.revision
                || (isChecked && revision < view.keys.compactRevision)
                || (try? view.users.authorize(reading: request.range, by: caller)) == nil
        }
    }
}

/// An entry after the end of etcd's database whose effect in etcd cannot be known.
package struct EtcdDoubt: Equatable, Sendable, CustomStringConvertible {
    package enum Kind: Equatable, Sendable {
        case rightsInTransaction
        case rightsUnderAlarm
        case nestedPutWithoutSpace
        case emptyPermission
        case failingRange
        case beforeDisarm
        case beforeGrant
    }

    package var index: UInt64
    package var kind: Kind

    package var description: String {
        """
        entry \(index) of etcd's log is not in etcd's database, and \(finding). This can differ \
        from what etcd showed, especially if etcd was killed within 100 ms after that entry. Check \
        it with `kvd-dump wal`. A clean stop of etcd before the switch avoids this: stop \
        writes, send SIGTERM, and wait for it to exit
        """
    }

    private var finding: String {
        let refusal = ". Some releases of etcd apply it and others refuse it; kvd refuses it"
        return switch kind {
        case .rightsInTransaction:
            "its user lacks permission for a nested transaction, a prev_kv or a lease" + refusal
        case .rightsUnderAlarm: "its user lacks permission for it during an alarm" + refusal
        case .nestedPutWithoutSpace: "it has a nested put under the alarm NOSPACE" + refusal
        case .emptyPermission: "it grants a permission for an empty range" + refusal
        case .beforeDisarm:
            "a later entry disarms an alarm whose beginning the log lacks; kvd refuses it and the "
                + "other writes before that entry, as etcd does under the alarm"
        case .beforeGrant: "it names a lease that a later entry grants; kvd refuses it"
        case .failingRange:
            "it is a transaction with a range that cannot be read. The etcd that proposes it "
                + "refuses it, and the others apply its writes; kvd applies them"
        }
    }
}

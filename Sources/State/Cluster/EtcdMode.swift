/// Which etcd a member or a proxy stands in for. Every behaviour that depends on that asks this
/// value; `docs/etcd3-mode.md` has the table.
///
///     flags, configuration file ──────────┐              ┌─▶ the version that clients are told
///     etcd 3's database in the data dir ──┼─▶ EtcdMode ──┼─▶ who may connect, and as which user
///     Record: the data dir's, a member's ─┘              └─▶ /health, the limit of a form, the log
package struct EtcdMode: Equatable, Sendable {
    /// What only this start knows.
    package struct Start: Equatable, Sendable {
        /// `--compatibility`, or nil for `auto`.
        package var setting: Compatibility?
        package var hasConfigurationFile = false
        package var servesV3 = true
        /// A flag that etcd 3 has and etcd 2.3 has not.
        package var flag: String?
        /// Such a flag that does not merely tune or log.
        package var decisiveFlag: String?
        /// The file that shows that an etcd 3 has used the data dir.
        package var database: String?
        /// v2 is off, because that database is known to have v3 auth.
        package var databaseHasAuth = false

        package init() {}
    }

    package var start: Start
    package var record: Record
    /// Whether `record` stands in for a file that could not be read.
    package var isRecordGuessed = false

    /// What other members and proxies are told. A guess may lack that the cluster was an etcd 3.
    package var report: Report {
        isRecordGuessed && record.rules < .formerEtcd3 ? .guess(record) : .known(record)
    }

    package init(_ start: Start = Start(), _ record: Record = Record()) {
        (self.start, self.record) = (start, record)
    }

    // MARK: Who may connect

    /// Clients that rely on etcd 2's rules must not be locked out by a flag such as `--logger`.
    private var ownSign: String? {
        start.database ?? (record.rules == .etcd2 ? start.decisiveFlag : start.flag)
    }

    /// Why the rules of etcd 3 apply, or nil if those of etcd 2.3 do.
    package var reasonForEtcd3: String? {
        if let ownSign { return "\(ownSign) is a sign of etcd 3" }
        guard start.setting != .etcd2 else { return nil }
        return switch record.rules {
        case .formerEtcd3: "the cluster has replaced an etcd 3"
        case .etcd3: "an earlier start, the cluster or a restore has chosen etcd 3"
        case .etcd2, .undecided: nil
        }
    }

    /// Whether a trusted CA demands certificates, and these must be for the caller's address.
    package var followsEtcd3: Bool { reasonForEtcd3 != nil }

    /// Whether a certificate's common name is a user of the v2 API. A record only keeps callers
    /// out, and gives none more rights.
    package var hasCommonNamesForV2: Bool {
        (isRecordGuessed ? start.database ?? start.decisiveFlag : ownSign) != nil
    }

    /// Returns the record for later starts and other members.
    ///
    /// - Parameter trustsAuthority: a port has TLS and a trusted CA, so callers rely on the rules.
    package func settled(trustsAuthority: Bool) -> Record {
        if start.database != nil { return record.merging(Record(rules: .formerEtcd3)) }
        if ownSign != nil { return record.merging(Record(rules: .etcd3)) }
        return record.merging(Record(rules: trustsAuthority ? .etcd2 : .undecided))
    }

    // MARK: What clients are told

    /// The form of `/health`.
    package func healthForm(usesV3: Bool) -> Compatibility {
        start.setting ?? (start.hasConfigurationFile || usesV3 ? .etcd3 : .etcd2)
    }

    /// Clients of the v3 API refuse a low version, and those of the v2 API accept a high one.
    package func versionForm(usesV3: Bool) -> Compatibility {
        healthForm(usesV3: usesV3 || (record.hasV3 && start.servesV3))
    }

    /// Whether `--max-request-bytes` can lower the limit of a form. In etcd 3 it limits v3 alone.
    package var limitsForms: Bool {
        start.setting.map { $0 == .etcd2 } ?? !(followsEtcd3 || start.hasConfigurationFile)
    }

    /// Whether an unusable value of a flag that kvd 0.1 ignored is only a warning.
    package var isLenient: Bool { !start.hasConfigurationFile }

    // MARK: The host

    /// Whether the host and its scripts may be set up for etcd 3.
    package var replacesEtcd3: Bool { followsEtcd3 || versionForm(usesV3: false) == .etcd3 }

    /// Whether systemd's `READY=1` waits until the member has joined its cluster, as in etcd 3.
    ///
    /// - Parameters:
    ///   - isJoining: the member is new in a running cluster.
    ///   - hasOwnUnit: the unit was written for kvd. Scripts start those one after the other to
    ///     found a cluster, whatever the flags.
    package func delaysReadiness(usesV3: Bool, isJoining: Bool, hasOwnUnit: Bool) -> Bool {
        guard start.setting != .etcd2 else { return false }
        if usesV3 || (isJoining && replacesEtcd3) { return true }
        return (followsEtcd3 || start.setting == .etcd3) && !hasOwnUnit
    }

    // MARK: For the start's log

    package func summaryOfVersion(usesV3: Bool) -> String {
        "reporting version \(versionForm(usesV3: usesV3).serverVersion), because "
            + reasonForVersion(usesV3: usesV3)
    }

    package var summaryOfAccess: String {
        "authenticating clients like etcd "
            + (reasonForEtcd3.map { "3, because \($0)" } ?? "2.3, because \(reasonForEtcd2)")
    }

    private func reasonForVersion(usesV3: Bool) -> String {
        if let setting = start.setting { return "--compatibility is \(setting.rawValue)" }
        if usesV3 { return "the cluster uses v3" }
        if start.hasConfigurationFile { return "there is a configuration file" }
        if !start.servesV3 { return "the v3 API is off" }
        return record.hasV3 ? "the cluster began with v3" : "the cluster has only used v2"
    }

    private var reasonForEtcd2: String {
        if record.rules > .etcd2 { return "--compatibility is etcd2" }
        return start.flag.map { "they were before \($0) was set" } ?? "there is no sign of etcd 3"
    }
}

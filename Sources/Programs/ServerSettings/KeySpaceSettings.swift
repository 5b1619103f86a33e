internal import TextFormats

/// The settings of the v3 key space: its history, its size, its leases, and learners.
package struct KeySpaceSettings: Equatable, Sendable {
    /// The history that automatic compaction keeps. At most one of the two is set.
    package private(set) var retainedTime: Duration?
    package private(set) var retainedRevisions: Int64?
    /// nil for no limit.
    package private(set) var quotaBytes: Int? = 2 << 30
    package private(set) var writesLeaseCheckpoints = false
    package private(set) var learnersMax = 1

    /// The upper bound keeps nanoseconds within an Int64.
    private static let retainedHoursMax = 100 * 365 * 24

    init() {}

    init(_ arguments: ServerArguments) {
        let retention = arguments.autoCompactionRetention
        if arguments.autoCompactionMode == "revision" {
            retainedRevisions = Int64(retention).flatMap { $0 > 0 ? $0 : nil }
        } else {
            retainedTime = Self.time(retention).flatMap { $0 > .zero ? $0 : nil }
        }
        if let quota = GoValue.integer(arguments.quotaBackendBytes), quota != 0 {
            quotaBytes = quota > 0 ? quota : nil
        }
        let gates = try? FeatureGates(parsing: arguments.featureGates)
        writesLeaseCheckpoints =
            arguments.experimentalEnableLeaseCheckpoint || gates?.writesLeaseCheckpoints == true
        let limit =
            arguments.maxLearners == 1 ? arguments.experimentalMaxLearners : arguments.maxLearners
        learnersMax = Int(clamping: limit)
    }

    /// A number without a unit means hours. Returns nil if the text is no retention.
    static func time(_ text: String) -> Duration? {
        guard let hours = Int(text) else {
            return GoValue.duration(text).flatMap {
                $0 < .zero ? nil : min($0, .seconds(retainedHoursMax * 3600))
            }
        }
        return hours < 0 ? nil : .seconds(min(hours, retainedHoursMax) * 3600)
    }
}

extension FlagTable {
    static let keySpace: [FlagDefinition] = [
        .init(
            "auto-compaction-retention", .syntax(.retention), default: "0", .etcd3, since: "3.0",
            "The v3 history that is kept: hours, a duration, or a number of revisions. With 0 "
                + "only clients compact."),
        .init(
            "auto-compaction-mode", .syntax(.word(["periodic", "revision"])), default: "periodic",
            .etcd3, since: "3.3", "Whether auto-compaction-retention is a time or revisions."),
        .init(
            "quota-backend-bytes", .syntax(.integer), default: "0", .etcd3, since: "3.0",
            "The size of v3 keys and history that raises the alarm NOSPACE. 0 means 2 GiB, and a "
                + "negative number no limit."),
        .init(
            "experimental-enable-lease-checkpoint", .boolean, default: "false", .etcd3,
            since: "3.4",
            "Logs the rest of long leases every 5 minutes, so that a new leader or a restart does "
                + "not start them anew."),
        .init(
            "max-learners", .unsigned(0...1000), default: "1", .etcd3, since: "3.6",
            "The learners that the v3 API can add without promoting them."),
        .init(
            "experimental-max-learners", .unsigned(0...1000), default: "1", .etcd3, since: "3.5",
            "The former name of max-learners."),
    ]
}

extension ServerConfiguration {
    mutating func readKeySpace(_ arguments: ServerArguments) {
        keySpace = KeySpaceSettings(arguments)
        let retention = arguments.autoCompactionRetention
        guard arguments.autoCompactionMode == "revision", !retention.isEmpty,
            Int64(retention) == nil
        else { return }
        notes.append(
            .unusedSetting(
                "\(spelling("auto-compaction-retention"))=\(retention) is unused, and nothing is "
                    + "compacted: the mode revision needs a number of revisions"))
    }
}

internal import Cluster
internal import TextFormats

/// The settings of the v3 key space: its history, its size, its leases, and learners.
package struct KeySpaceSettings: Equatable, Sendable {
    /// The history that automatic compaction keeps. At most one of the two is set.
    package private(set) var retainedTime: Duration?
    package private(set) var retainedRevisions: Int64?
    /// nil for no limit.
    package private(set) var quotaBytes: Int? = Defaults.quotaBytes
    package let writesLeaseCheckpoints: Bool
    package let learnersMax: Int
    /// nil unless the operator has asked for etcd's periodic corruption check.
    package let corruptCheckInterval: Duration?

    /// The upper bound keeps nanoseconds within an Int64.
    private static let retainedHoursMax = 100 * 365 * 24

    init(_ values: FlagValues) {
        let retention = values.autoCompactionRetention
        if values.autoCompactionMode == "revision" {
            retainedRevisions = Int64(retention).flatMap { $0 > 0 ? $0 : nil }
        } else {
            retainedTime = Self.time(retention).flatMap { $0 > .zero ? $0 : nil }
        }
        if let quota = GoValue.integer(values.quotaBackendBytes), quota != 0 {
            quotaBytes = quota > 0 ? quota : nil
        }
        let gates = try? FeatureGates(parsing: values.featureGates)
        writesLeaseCheckpoints =
            values.experimentalEnableLeaseCheckpoint || gates?.writesLeaseCheckpoints == true
        corruptCheckInterval = (values.corruptCheckTime ?? values.experimentalCorruptCheckTime)
            .flatMap { $0 > .zero ? min($0, .seconds(Self.retainedHoursMax * 3600)) : nil }
        let isDefault = values.maxLearners == Defaults.learnersMax
        learnersMax = isDefault ? values.experimentalMaxLearners : values.maxLearners
    }

    /// A number without a unit means hours. Returns nil if the text is no retention.
    static func time(_ text: String) -> Duration? {
        guard let hours = Int(text) else {
            return TimeSpan.parse(text).flatMap {
                $0 < .zero ? nil : min($0, .seconds(retainedHoursMax * 3600))
            }
        }
        return hours < 0 ? nil : .seconds(min(hours, retainedHoursMax) * 3600)
    }
}

extension ServerConfiguration {
    mutating func noteUnusedRetention(_ values: FlagValues) {
        let retention = values.autoCompactionRetention
        guard values.autoCompactionMode == "revision", !retention.isEmpty,
            Int64(retention) == nil
        else { return }
        notes.append(
            .unusedSetting(
                "\(spelling("auto-compaction-retention"))=\(retention) is unused, and nothing is "
                    + "compacted: the mode revision needs a number of revisions"))
    }
}

internal import Cluster

extension ServerConfiguration {
    private static let formBytesRange = 1024...1 << 27

    /// See `EtcdMode.limitsForms`.
    package var formBytesMax: Int {
        let range = Self.formBytesRange
        let least = mode.limitsForms ? range.lowerBound : Defaults.formBytesMax
        return min(max(requestBytesMax, least), range.upperBound)
    }

    var formLimitNotes: [ConfigurationNote] {
        guard formBytesMax != requestBytesMax else { return [] }
        let why =
            formBytesMax == Defaults.formBytesMax
            ? "in etcd 3 it does not limit the v2 API. With --compatibility etcd2 it does"
            : "that is the nearest limit that kvd allows"
        return [
            ConfigurationNote(
                .notice,
                "\(spelling("max-request-bytes")) is \(requestBytesMax), and forms may have "
                    + "\(formBytesMax) bytes: \(why)")
        ]
    }
}

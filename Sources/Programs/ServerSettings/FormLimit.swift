internal import Cluster

extension ServerConfiguration {
    private static let formBytesRange = 1024...1 << 27
    /// Go's limit, which every etcd has for the v2 API.
    private static let etcdFormBytes = 10 << 20

    /// The limit of a form. In etcd 3, `--max-request-bytes` limits the v3 API only. So in the
    /// place of an etcd 3 it cannot lower this limit, unless `--compatibility etcd2` is given.
    package var formBytesMax: Int {
        let range = Self.formBytesRange
        let isEtcd3 = compatibility == .etcd3 || (etcd3Sign != nil && givenCompatibility == nil)
        let least = isEtcd3 ? Self.etcdFormBytes : range.lowerBound
        return min(max(requestBytesMax, least), range.upperBound)
    }

    var formLimitNotes: [ConfigurationNote] {
        guard formBytesMax != requestBytesMax else { return [] }
        let why =
            formBytesMax == Self.etcdFormBytes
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

/// The defaults of those flags whose part also runs without flags, as in the simulator and in
/// tests. `FlagTable` explains them, and has all others.
package enum Defaults {
    package static let snapshotEntryCount: UInt64 = 10_000
    package static let snapshotLogBytes = 64 << 20
    package static let verifyEntryCount: UInt64 = 10_000

    /// Go's limit for a form, which every etcd has for the v2 API.
    package static let formBytesMax = 10 << 20
    package static let keyBytesMax = 32 << 10

    package static let v3RequestBytesMax = 3 << 19
    package static let operationsMax = 128
    package static let progressInterval = Duration.seconds(600)
    package static let quotaBytes = 2 << 30
    package static let learnersMax = 1

    package static let pingIntervalMin = Duration.seconds(5)
    package static let keepaliveInterval = Duration.seconds(2 * 3600)
    package static let keepaliveTimeout = Duration.seconds(20)

    package static let proxyFailureWait = Duration.seconds(5)
    package static let proxyRefreshInterval = Duration.seconds(30)
    package static let proxyDialTimeout = Duration.seconds(1)
    package static let proxyWriteTimeout = Duration.seconds(5)
}

internal import Metrics
internal import V2Store

/// The counters of the v2 store, which etcd 2.3 and etcd 3 name differently.
struct StoreMetrics {
    struct Names {
        let reads, failedReads, writes, failedWrites, expirations, watches, watchers: StaticString

        static let etcd2 = Names(
            reads: "etcd_store_reads_total", failedReads: "etcd_store_reads_failed_total",
            writes: "etcd_store_writes_total", failedWrites: "etcd_store_writes_failed_total",
            expirations: "etcd_store_expires_total", watches: "etcd_store_watch_requests_total",
            watchers: "etcd_store_watchers")
        static let etcd3 = Names(
            reads: "etcd_debugging_store_reads_total",
            failedReads: "etcd_debugging_store_reads_failed_total",
            writes: "etcd_debugging_store_writes_total",
            failedWrites: "etcd_debugging_store_writes_failed_total",
            expirations: "etcd_debugging_store_expires_total",
            watches: "etcd_debugging_store_watch_requests_total",
            watchers: "etcd_debugging_store_watchers")
    }

    let counts: StoreStatistics
    let meter: RequestCounts

    func write(_ page: inout MetricsPage, as names: Names) {
        page.family(names.reads, .counter, "Reads that found their key.")
        let recursive = min(meter.recursiveReads, counts.getsSuccess)
        page.sample([("action", "get")], counts.getsSuccess - recursive)
        page.sample([("action", "getRecursive")], recursive)
        page.family(names.failedReads, .counter, "Reads of a missing key.")
        page.sample([("action", "get")], counts.getsFail)
        page.family(names.writes, .counter, "Writes that changed the store.")
        for (action, count, _) in counts.writes { page.sample([("action", action)], count) }
        page.family(names.failedWrites, .counter, "Writes that the store refused.")
        for (action, _, count) in counts.writes { page.sample([("action", action)], count) }
        page.counter(names.expirations, "Keys that expired.", counts.expireCount)
        page.counter(names.watches, "Watches begun.", meter.received(.watch))
        page.gauge(names.watchers, "Active watches.", counts.watchers)
    }
}

extension StoreStatistics {
    /// The counts of writes, by etcd's names of the actions.
    fileprivate var writes: [(action: String, succeeded: UInt64, failed: UInt64)] {
        [
            ("set", setsSuccess, setsFail), ("create", createSuccess, createFail),
            ("update", updateSuccess, updateFail),
            ("compareAndSwap", compareAndSwapSuccess, compareAndSwapFail),
            ("compareAndDelete", compareAndDeleteSuccess, compareAndDeleteFail),
            ("delete", deleteSuccess, deleteFail),
        ]
    }
}

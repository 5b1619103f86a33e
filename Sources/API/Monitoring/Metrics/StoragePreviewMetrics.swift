internal import Metrics

/// Metrics of the v3 preview in etcd 2.3, which kvd does not have.
enum StoragePreviewMetrics {
    /// Writes zeros, like an etcd 2.3 without v3 clients, for collectors that expect the names.
    static func write(_ page: inout MetricsPage) {
        for (name, help) in [
            ("etcd_storage_delete_total", "Deletes of the v3 store."),
            ("etcd_storage_events_total", "Events sent by the v3 store."),
            ("etcd_storage_put_total", "Puts of the v3 store."),
            ("etcd_storage_range_total", "Ranges of the v3 store."),
            ("etcd_storage_txn_total", "Transactions of the v3 store."),
        ] as [(StaticString, StaticString)] { page.counter(name, help, 0) }
        for (name, help) in [
            ("etcd_storage_db_total_size_in_bytes", "Size of the v3 store's database."),
            ("etcd_storage_keys_total", "Keys of the v3 store."),
            ("etcd_storage_pending_events_total", "Events of the v3 store that wait to be sent."),
            ("etcd_storage_slow_watcher_total", "Watchers of the v3 store that are behind."),
            ("etcd_storage_watch_stream_total", "Watch streams of the v3 store."),
            ("etcd_storage_watcher_total", "Watchers of the v3 store."),
        ] as [(StaticString, StaticString)] { page.gauge(name, help, UInt64(0)) }
        let none = DurationHistogram(firstNanoseconds: 1_000_000, boundsCount: 1)
        for (name, help) in [
            (
                "etcd_storage_db_compaction_pause_duration_milliseconds",
                "Pauses of the v3 database's compaction."
            ),
            (
                "etcd_storage_db_compaction_total_duration_milliseconds",
                "Compactions of the v3 database."
            ),
            (
                "etcd_storage_index_compaction_pause_duration_milliseconds",
                "Pauses of the v3 index's compaction."
            ),
        ] as [(StaticString, StaticString)] { page.histogram(name, help, none) }
    }
}

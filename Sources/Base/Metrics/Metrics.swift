/// Metrics for Prometheus: cheap histograms, and the page for a scrape.
///
/// There is no registry. Each component keeps counters and histograms, on its own thread or under a
/// lock that it takes anyway. For a request to `/metrics` each component writes its lines:
///
///     V2API ── requests, store, engine ──┐
///     Daemon ── log, snapshots, peers ───────┼─▶ MetricsPage ──▶ text, version 0.0.4
///                                            ┘
///
/// Names from etcd 2.3 keep their meaning (`reference/client-api.md` §10). All others begin with
/// `kvd_`.
package enum Metrics {
    package static let contentType: StaticString = "text/plain; version=0.0.4"
}

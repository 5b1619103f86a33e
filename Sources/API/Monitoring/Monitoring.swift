/// Reports on the member itself: health, statistics, metrics, problems and backups.
///
///     an API ── MonitoringEndpoint ──▶ MemberMonitor ──▶ Document, or a Backup
///                                          ├─ MemberMetrics    /metrics
///                                          ├─ StatusReport     /v2/status, from a ProblemBoard
///                                          ├─ ProbeResponder   /health, /livez, /readyz
///                                          ├─ StatsReport      /v2/stats/…
///                                          ├─ DebugVariables   /debug/vars
///                                          └─ Backups          /v2/admin/backup
///
/// Reports read the whole engine, so they are made on its event loop. A `MemberReporter` adds the
/// figures of disk and peers. Each event loop counts its requests in a `RequestMeter`.
///
/// On the client port, the API that serves an endpoint has its route and checks the rights.
/// `MetricsPort` serves the metrics and the probes on ports of their own.
package enum Monitoring {}

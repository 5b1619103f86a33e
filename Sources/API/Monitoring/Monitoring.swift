/// Reports on the member itself: health, statistics, metrics, problems and backups.
///
///     an API ── MonitoringEndpoint ──▶ MemberMonitor ──▶ Document, or a Backup
///                                          ├─ MemberMetrics    /metrics
///                                          ├─ StatusReport     /v2/status, from a ProblemBoard
///                                          ├─ StatsReport      /health, /v2/stats/…
///                                          ├─ DebugVariables   /debug/vars
///                                          └─ Backups          /v2/admin/backup
///
/// Reports read the whole engine, so they are made on its event loop. A `MemberReporter` adds the
/// figures of disk and peers. Each event loop counts its requests in a `RequestMeter`.
///
/// This module has no routes and checks no rights. The API that serves an endpoint does both.
package enum Monitoring {}

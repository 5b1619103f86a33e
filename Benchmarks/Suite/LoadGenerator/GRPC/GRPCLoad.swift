// The load generator for the v3 API, behind `kvd-bench v3`. It runs on one thread.
//
//     V3Plan ──▶ V3Run ──┬─ V3Workload   the next request
//                        ├─ LoadClient   epoll and its GRPCLinks: libnghttp2, TLS, a socket each
//                        └─▶ Recorder ──▶ V3Report   text, JSON
//
// Each link sends all its new requests with one write. A call counts if its status is OK. As in
// `LoadGenerator`, latency counts from the time at which a request was scheduled.

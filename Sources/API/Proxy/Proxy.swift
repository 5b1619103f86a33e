/// The proxy, for `--proxy on` and `--proxy readonly`: listens on the client URLs and forwards
/// every request to a member.
///
///     client ─▶ FrontHandler ──Exchange──▶ BackendPool ─▶ BackendConnection ─▶ member
///                   │  ▲                                          │
///      LocalAnswer ─┘  └──────── the answer, streamed ◀───────────┘
///                              (flushed after each read, so watches get events at once)
///
///     members ◀── EndpointRefresh ──▶ EndpointSelector   client URLs, in the order to try them
///                      └────────────▶ ProxyDirectory  the peer URLs, for the next start
///
/// Start with `Exchange` and `EndpointSelector`, which use neither channel nor clock. `Exchange`
/// decides which endpoint gets a request, whether to repeat it, and what to answer if all fail.
/// `EndpointSelector` keeps the endpoints and skips those that have failed. `ForwardedHead` filters
/// headers.
///
/// `ProxyConfiguration.security` adds TLS to connections to members. The owner of the ports adds it
/// to those of clients. `V2API`'s `RequestDecoder` parses requests, as on a member's port.
///
/// Everything runs on one event loop, without locks. Memory per connection is bounded, because each
/// side is read only while the other accepts data.
///
/// Sources: `reference/client-api.md` §14, `reference/discovery.md` §5.
package enum Proxy {
    /// The label of lines about endpoints. Tools wait for one of them.
    static let logLabel = "proxy"
    /// The label of the lines that etcd's main package writes.
    static let mainLabel = "etcdmain"
}

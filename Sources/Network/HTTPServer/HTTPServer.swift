/// Safe parsing of requests, for the client ports of members and proxies.
///
///     bytes ─▶ UsualRequest                     what nearly all clients send, read in one step
///     bytes ─▶ RequestDecoder ─▶ parts          NIO's decoder, with etcd's leniency and errors
///     headers ─▶ HeadFacts ─▶ RequestFault?     the headers that kvd needs, found in one pass
///     ConnectionLimits, ConnectionTimeouts      how much and how slowly a client may send and read
///     CrossOrigins, HostNames                   which web pages may send requests
///     ConnectionCloser                          closes without cutting a response, on all ports
///     ConnectionSocket                          sends past the channel, also for peer streams
///
/// `RouteServer` and `Proxy` handle the requests.
package enum HTTPServer {}

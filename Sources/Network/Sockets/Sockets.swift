/// Opens TCP ports, unix sockets and connections, for members, proxies and discovery.
///
/// `Listener` accepts connections and `Dialer` opens them, directly or through an HTTP proxy's
/// `ConnectTunnel`. Both set `SocketOptions`, and take TLS as closures (`TransportSecurity`), so
/// this module does not depend on a TLS library. `HTTPCaller` sends one `HTTPCall` on a connection
/// of its own. `SchemeSelector` lets one port serve HTTP and HTTPS. `PortProbe` tells whether a
/// port is open. `NameLookup` gives all of them the addresses of hosts.
package enum Sockets {}

/// URLs, hosts and proxies, parsed and printed as etcd does it.
///
/// `URLSyntax` splits a URL by the rules of Go's parser. Three types restrict it: `EndpointURL` is
/// the URL of a port, `ServiceURL` adds a path, and `HTTPProxy` adds credentials. All are values
/// without I/O. `HostResolver` compares URLs by the addresses that its caller has looked up.
///
/// Source: `reference/cli.md` §3.
package enum Addresses {}

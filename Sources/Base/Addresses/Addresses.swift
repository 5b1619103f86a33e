/// URLs, hosts and proxies, parsed and printed as etcd does it.
///
/// `URLSyntax` splits a URL by the rules of Go's parser. Three types restrict it: `EndpointURL` is
/// the URL of a port, `ServiceURL` adds a path, and `HTTPProxy` adds credentials. All are values
/// without I/O. Only `HostResolver.system` asks the system, and callers pass it as a closure.
///
/// `DNS/` encodes questions and parses answers, for `DNSResolver`. No input traps.
///
/// Source: `reference/cli.md` §3.
package enum Addresses {}

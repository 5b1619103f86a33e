/// The services of etcd's v3 API. They see a `Call`, and not whether gRPC or JSON carries it.
///
///     V3Protocol    one for the port          HTTP/2 on a `ClientPort`
///     V3Member      one for the process       settings, and what all event loops share
///     V3Loop        one for each event loop   admits calls, proposes, reads; has the methods
///     V3Service     one for each of those     Keys, Watches, Leases, Members, Maintenance, …
///
/// A write goes through the log. A read waits until the member is up to date, and is then answered
/// on its own event loop from an immutable version.
package enum V3API {}

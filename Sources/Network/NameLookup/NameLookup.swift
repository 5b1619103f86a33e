/// Looks up host names for servers and clients, so that no name waits for another.
///
///     dials, listeners, certificate checks, starts, clients
///          │ never block
///     LookupTable      one lookup for a name at a time; remembers each result
///          │ a thread for each lookup
///     SystemResolver   the C library: hosts file, DNS and the other sources of nsswitch.conf
///     DNSResolver      what the C library does not tell: SRV records, all reverse names
///
/// swift-nio's own resolver runs the lookups of an event loop one after the other, so it is given
/// `KnownAddresses` instead. `DNS/` also encodes questions and parses answers. No input traps.
package enum NameLookup {
    /// The addresses of host names, with port 0, in the system's order.
    package static let hosts = HostTable(SystemResolver.addresses)
    /// The names of IP addresses, in lower case.
    package static let reverseNames = LookupTable<String>(SystemResolver.names)
}

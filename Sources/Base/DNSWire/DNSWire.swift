/// Encodes DNS questions and parses DNS answers, for the server's discovery and for etcdctl.
///
/// `DNSMessage` has the format. The module does no I/O, and no input traps.
package enum DNSWire {}

import Addresses
import Cluster
import Logging
import NIOCore
import NameLookup
import Platform

/// Makes a start wait for host names. A container's record often appears seconds after its process.
///
/// Blocks the starting thread. All names of a call are looked up at once.
struct NameWait {
    /// The first address of each host that has one, and the errors of the others.
    struct Found {
        var addresses: [String: String] = [:]
        var failures: [LookupError] = []
    }

    private let table: HostTable
    private let deadline: ContinuousClock.Instant

    /// etcd waits as long.
    static let patience = Duration.seconds(30)
    /// The C library has then asked three name servers.
    private static let lookupMax = Duration.seconds(12)

    /// - Parameter isPatient: false to look each name up only once.
    init(_ table: HostTable = NameLookup.hosts, isPatient: Bool = true) {
        (self.table, deadline) = (table, .now + (isPatient ? Self.patience : .zero))
    }

    /// Waits for one lookup of each host. After the first address, the others get as long again,
    /// and a second: so a slow name server is heard out, and a single name that hangs is not.
    @discardableResult
    func lookUp(_ hosts: [String]) -> Found {
        let start = ContinuousClock.now
        var end = start + Self.lookupMax
        while true {
            let (found, now) = (poll(hosts), ContinuousClock.now)
            guard now < end, found.failures.contains(where: { $0.code == .pending }) else {
                return found
            }
            if !found.addresses.isEmpty { end = min(end, now + (now - start) + .seconds(1)) }
            StopSignals.dieIfPending()
            MachineClock.sleep(nanoseconds: 2_000_000)
        }
    }

    /// Waits until all hosts have addresses, or the patience ends.
    @discardableResult
    func require(_ hosts: [String]) -> Found {
        var found = lookUp(hosts)
        while pauses(for: found.failures) { found = lookUp(hosts) }
        for failure in found.failures {
            Logger(label: "etcdmain").warning("\(failure): \(failure.advice)")
        }
        return found
    }

    @Sendable func address(of host: String) -> String? { require([host]).addresses[host] }

    /// Says what the start waits for, and rests. Returns false if there is nothing to wait for, or
    /// no patience is left.
    func pauses(for failures: [some Error]) -> Bool {
        guard !failures.isEmpty, ContinuousClock.now < deadline else { return false }
        let reasons = failures.map { "\($0)" }.joined(separator: "; ")
        Logger(label: "etcdmain").warning(
            "waiting up to \(Self.patience.components.seconds) s for DNS: \(reasons)")
        for _ in 0..<25 { StartupReservation.rest() }
        return true
    }

    private func poll(_ hosts: [String]) -> Found {
        var found = Found()
        for host in Set(hosts).sorted() where !host.isEmpty {
            let literal = (try? SocketAddress(ipAddress: host, port: 0)).map { [$0] }
            switch literal.map({ .success($0) }) ?? table.poll(host) {
            case .success(let all): found.addresses[host] = all.ipv4First.first?.ipAddress
            case .failure(let error): found.failures.append(error)
            case nil: found.failures.append(LookupError(host, .pending))
            }
        }
        return found
    }
}

extension Sequence<EndpointURL> {
    var hosts: [String] { filter { !$0.isUnixSocket }.map(\.host) }
}

extension Sequence<Member> {
    var peerHosts: [String] { flatMap(\.peerURLs).compactMap { try? EndpointURL($0) }.hosts }
}

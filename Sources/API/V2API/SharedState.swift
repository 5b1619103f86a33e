internal import Cluster
internal import Monitoring
internal import NIOCore
internal import Synchronization
internal import Passwords

/// The state of the v2 API that all event loops share.
final class SharedState: Sendable {
    let monitor: NIOLoopBound<MemberMonitor>
    let mode: EtcdMode
    let reads = RemoteReads()
    /// Any loop may be asked for the next page of a listing.
    let keptVersions = Mutex(KeptVersions())
    let passwords: PasswordWorker
    /// The initial state of each loop's cache. It holds the fingerprint key, so fingerprints are
    /// the same on all loops.
    let credentials = CredentialCache()
    private let servers = Mutex<[NIOLoopBoundBox<ClientServer>]>([])

    init(_ configuration: ClientServerConfiguration, _ monitor: NIOLoopBound<MemberMonitor>) {
        (self.monitor, mode) = (monitor, monitor.value.mode)
        passwords = PasswordWorker(waitingMax: configuration.passwordsWaitingMax)
    }

    /// Must be called on the server's event loop.
    func add(_ server: ClientServer) {
        reads.add(server.reads)
        let bound = NIOLoopBoundBox(server, eventLoop: server.eventLoop)
        servers.withLock { $0.append(bound) }
    }

    /// Breaks the cycle of references between this object and the servers.
    func removeServers() { servers.withLock { $0 = [] } }

    /// Returns the sum of the requests that all loops have counted.
    func requestCounts(on eventLoop: any EventLoop) -> EventLoopFuture<RequestCounts> {
        let counts = servers.withLock { $0 }.map { server in
            server.eventLoop.submit { server.value.meter.counts }
        }
        return EventLoopFuture.whenAllSucceed(counts, on: eventLoop).map { counts in
            counts.reduce(into: RequestCounts()) { $0.add($1) }
        }
    }

    /// Sends the result of a password check to all loops, so that none repeats the check and all
    /// count a failure.
    func broadcast(_ checked: CheckedPassword) {
        for server in servers.withLock({ $0 }) {
            server.eventLoop.execute { server.value.passwordChecked(checked) }
        }
    }
}

/// The result of hashing a password.
struct CheckedPassword: Sendable {
    let fingerprint: CredentialCache.Fingerprint
    let name: [UInt8]
    /// The stored hash it was compared with; nil if there is no such user.
    let hash: [UInt8]?
    let isRight: Bool
}

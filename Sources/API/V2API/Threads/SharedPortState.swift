internal import V2Auth
internal import MemberEngine
internal import NIOCore
internal import Synchronization

/// The state that all event loops of a client port share.
final class SharedPortState: Sendable {
    /// The number of open connections, which `--max-connections` limits.
    private let connections = Atomic(0)
    /// Any loop may be asked for the next page of a listing.
    let keptVersions = Mutex(KeptVersions())
    let passwords: PasswordWorker
    /// The initial state of each loop's cache. It holds the fingerprint key, so fingerprints are
    /// the same on all loops.
    nonisolated(unsafe) let credentials = CredentialCache()
    private let servers = Mutex<[NIOLoopBoundBox<ClientServer>]>([])

    init(_ configuration: ClientServerConfiguration) {
        passwords = PasswordWorker(waitingMax: configuration.passwordsWaitingMax)
    }

    // MARK: - Connections

    var connectionsCount: Int { connections.load(ordering: .relaxed) }

    func addConnection() { connections.wrappingAdd(1, ordering: .relaxed) }

    func removeConnection() { connections.wrappingSubtract(1, ordering: .relaxed) }

    // MARK: - Passwords

    func setServers(_ all: [NIOLoopBoundBox<ClientServer>]) { servers.withLock { $0 = all } }

    /// Sends the result of a password check to all loops, so that none repeats the check and all
    /// count a failure.
    func tellAll(_ checked: CheckedPassword) {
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

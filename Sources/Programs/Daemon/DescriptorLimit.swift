import Glibc
import Metrics
import ServerSettings

/// The limit of this process's open files and sockets.
enum DescriptorLimit {
    /// Descriptors for the log, snapshots and peers. Clients get the other free ones.
    static let kept = 200
    /// An epoll instance, an event and a timer. SwiftNIO traps if it cannot open them.
    static let perEventLoop = 3
    /// A client thread has a pair of sockets for its long work.
    static let perClientThread = 2
    /// What a start without client threads opens, and a few for the first connections.
    private static let startMin = 24
    private static let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)

    static var current: Int {
        var limit = rlimit()
        return getrlimit(resource, &limit) == 0 ? Int(clamping: limit.rlim_cur) : 1024
    }

    /// Without `/proc`, all descriptors count as free.
    static var freeCount: Int { current - Int(clamping: ProcessFigures.read().openFileCount) }

    /// Raises the limit as far as this user may.
    static func raise() {
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else { return }
        limit.rlim_cur = limit.rlim_max
        setrlimit(resource, &limit)
    }

    /// Says how to get `count` more descriptors.
    static func advice(toAdd count: Int) -> String {
        "Raise the limit (ulimit -n, or LimitNOFILE= of the unit) to \(current + count)"
    }

    /// Has a fault if the limit is too low to start the threads.
    static func findings(clientThreadCount: Int) -> ConfigurationProblems {
        var findings = ConfigurationProblems()
        let missing = startMin + clientThreadCount * (perEventLoop + perClientThread) - freeCount
        if missing > 0 {
            findings.refuse(
                "the open file limit of \(current) is too low",
                advice: "\(advice(toAdd: missing + kept)), plus one for each client.")
        }
        return findings
    }
}

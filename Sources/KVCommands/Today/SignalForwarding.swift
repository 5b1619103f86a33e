internal import Glibc
internal import Synchronization

/// Forwards termination signals to the child, and keeps this process alive until the child exits.
enum SignalForwarding {
    private static let child = Atomic<pid_t>(0)

    static func begin(to process: ChildProcess) {
        child.store(process.id, ordering: .relaxed)
        // The terminal already sends these signals to both processes.
        signal(SIGINT, SIG_IGN)
        signal(SIGQUIT, SIG_IGN)
        for name in [SIGTERM, SIGHUP] {
            signal(name) { kill(SignalForwarding.child.load(ordering: .relaxed), $0) }
        }
    }
}

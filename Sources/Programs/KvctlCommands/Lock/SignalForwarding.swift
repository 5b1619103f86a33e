internal import Glibc
internal import Synchronization

/// Forwards termination signals to a process group, and keeps this process running meanwhile.
enum SignalForwarding {
    private static let group = Atomic<pid_t>(0)
    private static let isEnding = Atomic<Bool>(false)

    /// Whether a signal other than SIGHUP was forwarded. Many programs reload at SIGHUP.
    static var wasAskedToEnd: Bool { isEnding.load(ordering: .relaxed) }

    static func begin(toGroup id: pid_t) {
        group.store(id, ordering: .relaxed)
        // A suspended kvctl would not renew its lock, while the group keeps running.
        for name in [SIGTSTP, SIGTTIN, SIGTTOU] { signal(name, SIG_IGN) }
        for name in [SIGINT, SIGQUIT, SIGTERM, SIGHUP] {
            signal(name) { name in
                if name != SIGHUP { SignalForwarding.isEnding.store(true, ordering: .relaxed) }
                let id = SignalForwarding.group.load(ordering: .relaxed)
                kill(-id, name)
                // A stopped process handles no signal.
                kill(-id, SIGCONT)
            }
        }
    }
}

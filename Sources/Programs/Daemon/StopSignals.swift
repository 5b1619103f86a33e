import Glibc
import Logging
import Platform

/// Handles SIGTERM, SIGINT and SIGHUP.
///
/// The first SIGTERM or SIGINT stops the server cleanly, a second one ends the process at once.
/// SIGHUP reloads certificates. Without any it ends the process, as in etcd.
///
/// All threads block the signals, and threads of their own wait for them. After a clean stop
/// the process dies by the same signal, as in etcd, so that its parent sees the cause. Source:
/// `reference/cli.md` §1.
enum StopSignals {
    private static let signals = [SIGTERM, SIGINT]
    /// etcd survives these, so scripts may send them. The numbers are the real-time signals.
    private static let ignored =
        [SIGPIPE, SIGUSR1, SIGUSR2, SIGALRM, SIGXCPU, SIGXFSZ, SIGVTALRM, SIGPROF, SIGIO, SIGPWR]
        + Array<Int32>(35...64)

    /// To be called before any other thread starts, because threads inherit blocked signals.
    static func block() {
        // A preloaded profiler keeps its handler.
        for number in ignored where handler(of: number) == nil { signal(number, SIG_IGN) }
        var set = makeSet(of: signals + [SIGHUP])
        pthread_sigmask(SIG_BLOCK, &set, nil)
    }

    /// Whether SIGHUP means that the terminal of this process was closed. Then it ends the process,
    /// as in etcd. False under nohup, which ignores the signal, and for process 1 of a container,
    /// which it does not end.
    static var isHangupOfTerminal: Bool {
        let terminal = open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC)
        guard terminal >= 0 else { return false }
        close(terminal)
        let address = unsafeBitCast(handler(of: SIGHUP), to: Int.self)
        return getpid() != 1 && address != unsafeBitCast(SIG_IGN, to: Int.self)
    }

    /// Returns nil for the default action.
    private static func handler(of signal: Int32) -> sig_t? {
        var action = sigaction()
        sigaction(signal, nil, &action)
        return action.__sigaction_handler.sa_handler
    }

    /// Lets the next signal end the process, also while the calling thread is blocked.
    ///
    /// - Parameter handler: ends process 1, which gets only the signals that it handles.
    static func unblock(asProcess1 handler: sig_t = { _exit(128 + $0) }) {
        for number in signals { signal(number, getpid() == 1 ? handler : SIG_DFL) }
        var set = makeSet()
        pthread_sigmask(SIG_UNBLOCK, &set, nil)
    }

    /// Ends the process if a signal came before `watch` was called.
    static func dieIfPending() {
        var pending = sigset_t()
        sigpending(&pending)
        for signal in signals where sigismember(&pending, signal) == 1 { die(by: signal) }
    }

    /// Calls `stop` once, on the signals' thread, with the first signal. Call this before the first
    /// log line, which can block.
    static func watch(_ stop: @escaping @Sendable (Int32) -> Void) {
        WorkerThread(named: "kvd-signals") {
            var (set, received) = (makeSet(), Int32(0))
            sigwait(&set, &received)
            // Process 1 ends with the same status as in `die`.
            unblock(asProcess1: { _ in _exit(0) })
            stop(received)
            // The next signal ends the process by way of this thread.
            while true { pause() }
        }.detach()
    }

    /// Calls `reload` for each SIGHUP, on a thread of its own. With nil, SIGHUP ends the process.
    static func watchHangup(log: Logger, _ reload: (@Sendable () -> Void)?) {
        guard let reload else {
            var set = makeSet(of: [SIGHUP])
            pthread_sigmask(SIG_UNBLOCK, &set, nil)
            return
        }
        WorkerThread(named: "kvd-hangup") {
            var (set, received) = (makeSet(of: [SIGHUP]), Int32(0))
            while sigwait(&set, &received) == 0 {
                log.notice("received hangup signal, reading the certificate files again...")
                reload()
            }
        }.detach()
    }

    /// Ends the process by `signal`. Process 1 of a container exits with 0, because signals do not
    /// end it.
    static func die(by signal: Int32) -> Never {
        // `exit` would free OpenSSL's state, which other threads may still use.
        if getpid() == 1 { _exit(0) }
        Glibc.signal(signal, SIG_DFL)
        var set = makeSet()
        pthread_sigmask(SIG_UNBLOCK, &set, nil)
        raise(signal)
        exit(128 + signal)
    }

    private static func makeSet(of signals: [Int32] = signals) -> sigset_t {
        var set = sigset_t()
        sigemptyset(&set)
        for signal in signals { sigaddset(&set, signal) }
        return set
    }
}

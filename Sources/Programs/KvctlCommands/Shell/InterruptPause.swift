internal import Glibc

/// Ignores SIGINT for a while, so that an interrupt from the terminal affects only the child.
enum InterruptPause {
    static func during(_ body: () -> Void) {
        let before = signal(SIGINT, SIG_IGN)
        body()
        signal(SIGINT, before)
    }
}

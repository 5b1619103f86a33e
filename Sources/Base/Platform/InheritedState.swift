import CKvd
import Glibc

/// Adapts a program to the process state that its parent has passed on.
package enum InheritedState {
    /// While SIGCHLD is ignored, the kernel discards the exit status of each child.
    package static func resetChildSignal() { signal(SIGCHLD, SIG_DFL) }

    /// Lets threads set their priorities under a seccomp filter that allows it, as those of
    /// containers do. Call this after `resetChildSignal`, and before other threads exist.
    package static func probePriorities() { kvd_probe_priorities() }
}

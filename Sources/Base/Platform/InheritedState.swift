import CKvd
import Glibc

/// Adapts a program to the process state that its parent has passed on.
package enum InheritedState {
    /// While SIGCHLD is ignored, the kernel discards the exit status of each child.
    package static func resetChildSignal() { signal(SIGCHLD, SIG_DFL) }

    /// Lets threads set their priorities under a seccomp filter that allows it, as those of
    /// containers do. Call this after `resetChildSignal`, and before other threads exist.
    package static func probePriorities() { kvd_probe_priorities() }

    /// Gives `body` and all later threads Linux's usual stack, which the limits on nested messages
    /// assume. A low `ulimit -s` would let one request end every member, also at each restart.
    package static func withUsualStacks(_ body: () -> Void) {
        let bytes = 8 << 20
        kvd_enlarge_thread_stacks(bytes)
        guard let limit = limit(of: RLIMIT_STACK), limit < bytes else { return body() }
        MainHeap.runOnNewThread(named: "kvd-main", body)
    }

    /// The lower one of `ulimit -v` and `ulimit -d` in bytes; nil if neither is set.
    package static var addressSpaceLimit: Int? {
        [RLIMIT_AS, RLIMIT_DATA].compactMap(limit).min()
    }

    private static func limit(of resource: __rlimit_resource) -> Int? {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(resource.rawValue), &limit) == 0 else { return nil }
        // RLIM_INFINITY does not fit.
        return Int(exactly: limit.rlim_cur)
    }
}

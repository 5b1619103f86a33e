import CKvd
import Glibc

/// Adapts a program to the process state that its parent has passed on.
package enum InheritedState {
    static let usualStackBytes = 8 << 20

    /// While SIGCHLD is ignored, the kernel discards the exit status of each child.
    package static func resetChildSignal() { signal(SIGCHLD, SIG_DFL) }

    /// Lets threads set their priorities under a seccomp filter that allows it, as those of
    /// containers do. Call this after `resetChildSignal`, and before other threads exist.
    package static func probePriorities() { kvd_probe_priorities() }

    /// Gives `body` and all later threads the stack that the limits on nested messages
    /// assume. A low `ulimit -s` would let one request end every member, also at each restart.
    package static func withUsualStacks(_ body: () -> Void) {
        let bytes = AddressSpace.limited?.stackBytes ?? usualStackBytes
        kvd_set_thread_stacks(bytes)
        guard let limit = limit(of: RLIMIT_STACK), limit < bytes else { return body() }
        MainHeap.runOnNewThread(named: "kvd-main", body)
    }

    /// Returns nil if there is no limit.
    static func limit(of resource: __rlimit_resource) -> Int? {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(resource.rawValue), &limit) == 0 else { return nil }
        // Linux then applies the hard limit to mappings.
        if resource == RLIMIT_DATA, limit.rlim_cur == 0 { limit.rlim_cur = limit.rlim_max }
        // RLIM_INFINITY does not fit.
        return Int(exactly: limit.rlim_cur)
    }
}

import Glibc

/// The limit of this process's open files and sockets.
enum DescriptorLimit {
    /// Descriptors for the log, snapshots, peers and listeners. Clients get the rest.
    static let kept = 200

    /// Raises the limit as far as this user may, and returns it.
    static func raise() -> Int {
        var limit = rlimit()
        let files = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        guard getrlimit(files, &limit) == 0 else { return 1024 }
        if limit.rlim_cur < limit.rlim_max {
            var raised = limit
            raised.rlim_cur = limit.rlim_max
            if setrlimit(files, &raised) == 0 { limit = raised }
        }
        return Int(clamping: limit.rlim_cur)
    }
}

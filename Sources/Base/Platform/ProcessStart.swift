internal import Glibc

/// Describes how a child process starts. No signal is blocked in the child.
package struct ProcessStart {
    /// Entries of the form NAME=VALUE; nil to inherit the environment.
    package var environment: [String]?
    /// Whether the child gets a process group whose id is its own.
    package var leadsGroup = false
    /// The signals that get their default action even if the parent ignores them; nil for all.
    package var resetSignals: [Int32]?
    /// A descriptor for the child's standard input; nil to inherit it.
    package var input: Int32?
    /// A descriptor for the child's output and errors. The child then gets no input, and none of
    /// the parent's other descriptors.
    package var output: Int32?

    package init() {}

    /// Starts `program`, which is found on `PATH`. `errno` is 0 if it has started.
    package func run(_ program: String, _ arguments: [String]) -> (id: Int32, errno: Int32) {
        var (attributes, actions) = (posix_spawnattr_t(), posix_spawn_file_actions_t())
        posix_spawnattr_init(&attributes)
        posix_spawn_file_actions_init(&actions)
        let words = ([program] + arguments).map { strdup($0) } + [nil]
        let variables = environment.map { $0.map { strdup($0) } + [nil] }
        defer {
            for pointer in words + (variables ?? []) { free(pointer) }
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
        }
        setSignalsAndGroup(in: &attributes)
        setDescriptors(in: &actions)
        var id = pid_t()
        let code =
            if let variables {
                posix_spawnp(&id, program, &actions, &attributes, words, variables)
            } else {
                posix_spawnp(&id, program, &actions, &attributes, words, environ)
            }
        return (id, code)
    }

    private func setSignalsAndGroup(in attributes: inout posix_spawnattr_t) {
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        if resetSignals == nil { sigfillset(&signals) }
        for signal in resetSignals ?? [] { sigaddset(&signals, signal) }
        posix_spawnattr_setsigdefault(&attributes, &signals)
        let group = leadsGroup ? POSIX_SPAWN_SETPGROUP : 0
        posix_spawnattr_setflags(
            &attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | group))
    }

    private func setDescriptors(in actions: inout posix_spawn_file_actions_t) {
        if let input { posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO) }
        guard let output else { return }
        posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO)
        posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO)
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        // Swift does not import this extension of glibc.
        typealias CloseFrom = @convention(c) (UnsafeMutableRawPointer, Int32) -> Int32
        guard let symbol = dlsym(nil, "posix_spawn_file_actions_addclosefrom_np") else { return }
        _ = withUnsafeMutablePointer(to: &actions) {
            unsafeBitCast(symbol, to: CloseFrom.self)(UnsafeMutableRawPointer($0), 3)
        }
    }
}

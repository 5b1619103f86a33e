import CKvd
import Glibc

/// A thread for blocking work, such as writing and syncing files.
package final class WorkerThread: Sendable {
    private let id: pthread_t

    private final class Body: Sendable {
        let name: String
        let run: @Sendable () -> Void

        init(name: String, run: @escaping @Sendable () -> Void) {
            self.name = name
            self.run = run
        }
    }

    /// Starts the thread. Tools such as top show `name`, which has at most 15 bytes. Call `join` or
    /// `detach` once.
    ///
    /// Ends the process at its thread limit, so a member calls this only while it starts.
    package init(named name: String, _ run: @escaping @Sendable () -> Void) {
        let (id, code) = Self.start(Body(name: name, run: run))
        guard code == 0 else { ThreadFailure.end(name, code: code) }
        self.id = id
    }

    /// Returns nil at the thread limit, for work that the caller can do itself.
    package init?(ifAvailable name: String, _ run: @escaping @Sendable () -> Void) {
        let (id, code) = Self.start(Body(name: name, run: run))
        guard code == 0 else { return nil }
        self.id = id
    }

    private static func start(_ body: Body) -> (id: pthread_t, code: Int32) {
        let body = Unmanaged.passRetained(body)
        var id = pthread_t()
        let code = pthread_create(
            &id, nil,
            { raw in
                // Balances `passRetained` above.
                guard let raw else { return nil }
                let body = Unmanaged<Body>.fromOpaque(raw).takeRetainedValue()
                kvd_name_thread(body.name)
                body.run()
                return nil
            }, body.toOpaque())
        if code != 0 { body.release() }
        return (id, code)
    }

    /// Names the calling thread, which another library started. At most 15 bytes.
    package static func nameThis(_ name: String) { kvd_name_thread(name) }

    package enum Priority: Sendable {
        case usual
        /// A small share of the processor and the disk.
        case background
        /// The thread gets only idle processor time, which can be none at all. Use it for work
        /// without locks that another thread can take over.
        case idle
    }

    /// Sets the priority of the calling thread. A thread cannot leave `.idle` without privileges.
    static func adopt(_ priority: Priority) {
        switch priority {
        case .usual: break
        case .background: kvd_lower_thread_priority()
        case .idle: kvd_idle_thread_priority()
        }
    }

    package func join() {
        let code = pthread_join(id, nil)
        precondition(code == 0, "thread joined twice, or by itself")
    }

    package func detach() {
        let code = pthread_detach(id)
        precondition(code == 0, "thread detached twice")
    }
}

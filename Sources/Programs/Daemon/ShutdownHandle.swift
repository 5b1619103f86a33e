import Glibc
import Logging
import Platform

/// The server that a signal stops. Before it exists, which with discovery may take long, a signal
/// ends the process. If the log blocks on its notice, a second signal does.
final class ShutdownHandle: Sendable {
    private let stopServer = ClosureSlot<@Sendable (Int32) -> Void>()

    /// - Parameter stop: stops the server because of a signal.
    func set(_ stop: @escaping @Sendable (Int32) -> Void) {
        stopServer.set(stop)
    }

    func stop(by signal: Int32) {
        guard let stop = stopServer.closure else { StopSignals.die(by: signal) }
        let name = signal == SIGINT ? "interrupt" : "terminated"
        Logger(label: "etcdmain").notice("received \(name) signal, shutting down...")
        stop(signal)
    }
}

import Dispatch
import Glibc

/// Ends the started servers when a test program is interrupted. They have process groups of their
/// own, so Ctrl-C does not reach them.
package enum Interruption {
    /// Makes SIGINT and SIGTERM kill all running servers and call `undo`, before they end this
    /// process.
    package static func install(undo: @escaping @Sendable () -> Void = {}) {
        for number in [SIGINT, SIGTERM] {
            // An empty handler. Children would inherit an ignored signal.
            signal(number) { _ in }
            // The handler keeps the source alive.
            nonisolated(unsafe) let source = DispatchSource.makeSignalSource(
                signal: number, queue: .global())
            source.setEventHandler {
                withExtendedLifetime(source) {}
                KvdProcess.killAll()
                undo()
                signal(number, SIG_DFL)
                raise(number)
            }
            source.resume()
        }
    }
}

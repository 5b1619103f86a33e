import Addresses
import ServerSettings
import StateRecovery

/// Why the server could not start, as lines for the log. The exit code is 1.
struct StartError: Error {
    let notes: [ConfigurationNote]
    /// If set, start a proxy for the cluster with these peer URLs instead.
    let fallback: [EndpointURL]?
    /// See `RecoveryError.isMemoryShortage`.
    private(set) var isMemoryShortage = false

    init(notes: [ConfigurationNote]) {
        precondition(!notes.isEmpty, "a failure has a reason")
        (self.notes, fallback) = (notes, nil)
    }

    /// `--discovery-fallback proxy`
    init(proxyOf peers: [EndpointURL]) {
        notes = [
            ConfigurationNote(.notice, "etcdmain", "discovery cluster full, falling back to proxy")
        ]
        fallback = peers
    }

    init(_ package: String, _ text: String) {
        self.init(notes: [ConfigurationNote(.critical, package, text)])
    }

    init(_ error: RecoveryError) {
        self.init(error.label, error.description)
        isMemoryShortage = error.isMemoryShortage
    }

    /// Runs `body`. The description of its error becomes the line.
    static func catching<Result: ~Copyable, Failure: Error>(
        _ body: () throws(Failure) -> Result
    ) throws(StartError) -> Result {
        do throws(Failure) { return try body() } catch {
            if let error = error as? RecoveryError, error.isMemoryShortage {
                throw StartError(error)
            }
            throw StartError("etcdmain", "\(error)")
        }
    }
}

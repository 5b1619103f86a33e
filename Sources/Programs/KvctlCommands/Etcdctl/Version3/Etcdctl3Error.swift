internal import KVClient

/// A failure of a command, which is printed after `Error:`.
struct Etcdctl3Error: Error {
    /// etcdctl's exit codes.
    enum Code: Int32 {
        case failed = 1, badConnection, badInput, badFeature, interrupted
        case badArguments = 128
    }

    let message: String
    let code: Code

    init(_ message: String, _ code: Code = .failed) { (self.message, self.code) = (message, code) }

    /// - Parameter code: for an error that has none of its own.
    init(_ error: any Error, _ code: Code = .failed) {
        switch error {
        case let error as Etcdctl3Error: self = error
        case V3ClientError.refused(.authenticationFailed): self.init("\(error)", .badConnection)
        // Scripts look for these words.
        case V3ClientError.unreachable: self.init("context deadline exceeded: \(error)", code)
        default: self.init("\(error)", code)
        }
    }

    static func usage(_ message: String) -> Etcdctl3Error { Etcdctl3Error(message, .badArguments) }
}

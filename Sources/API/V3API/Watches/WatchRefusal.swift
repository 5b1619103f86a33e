internal import V3Model

/// The reason why a watcher was not created. The stream goes on.
struct WatchRefusal: Error {
    let reason: String

    static let negativeStart = WatchRefusal(reason: V3Error.compacted.message)
    static let emptyRange = WatchRefusal(reason: "mvcc: watcher range is empty")
    static let duplicateID = WatchRefusal(
        reason: "mvcc: duplicate watch ID provided on the WatchStream")
    static let reservedID = WatchRefusal(
        reason: "mvcc: watch ID -1 stands for all watchers of a stream: choose another")
}

extension WatchRefusal {
    /// Go's client compares the reason with the text of a gRPC error, and then gets a new token.
    init(_ error: V3Error) {
        let name =
            switch error.code {
            case 3: "InvalidArgument"
            case 7: "PermissionDenied"
            case 8: "ResourceExhausted"
            case 14: "Unavailable"
            case 16: "Unauthenticated"
            default: "Unknown"
            }
        self.init(reason: "rpc error: code = \(name) desc = \(error.message)")
    }
}

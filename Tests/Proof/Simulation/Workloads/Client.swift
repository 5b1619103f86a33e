import Models

/// A client that sends one request at a time, each to a random member.
struct Client {
    /// The number of its last request.
    var request: UInt32 = 0
    var current: Request?
    /// Set at the end of a run: one write of the client must still succeed.
    var mustWriteOnce = false

    var isWaiting: Bool { current != nil }

    struct Request {
        var host: Int
        var key: Int
        var input: KeyOperation.Input
        /// A plain read is answered from the member's own state.
        var isPlain: Bool
        /// The store index that a plain read must include; 0 if any state will do.
        var storeIndexMin: UInt64 = 0
        /// The operation's index in the key's history; nil if this request is not part of it.
        var position: Int?
        /// The last acknowledged entry when the client sent the request.
        var floor: UInt64
        /// The key's time to live; 0 for a key without one.
        var seconds: Int64 = 0
        /// Sets only the time to live of an existing key.
        var isRefresh = false
        /// When the request reached the member, which may have been paused then.
        var arrivedAt: Int64?
    }
}

/// The answer that a client receives.
enum Reply {
    case output(KeyOperation.Output)
    /// The request succeeded, and its key has no history.
    case done
    /// Nothing was done, and nothing will be.
    case refused
    /// The write may or may not have been applied.
    case unknown
}

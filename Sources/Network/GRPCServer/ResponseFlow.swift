/// The state of a stream's response towards libnghttp2.
enum ResponseFlow {
    case unstarted
    /// libnghttp2 pulls when the windows allow it.
    case flowing
    case waitingForBytes
    case waitingForRound

    /// What a stream sends before the others of its connection have their turn.
    static var roundBytes: Int { 32 << 10 }
}

/// The payload of a stream's next DATA frame.
enum Pulled {
    case bytes(Int, isLast: Bool)
    /// `HTTP2Session.resume` follows.
    case later
    case broken
}

/// A stream that its `GRPCSession` continues later.
protocol TurnTaker: AnyObject {
    /// Follows `GRPCSession.yield`.
    func beginRound()
    /// Follows `GRPCSession.scheduleResume`.
    func resume()
}

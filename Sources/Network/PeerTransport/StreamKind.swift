/// The two streams that a peer can dial. Raw values are those of the path.
enum StreamKind: String, Sendable, CaseIterable {
    /// Appends from a leader to the dialling peer.
    case append = "msgapp"
    /// Everything else, and appends while the other stream is missing.
    case message

    var path: String { "/raft/stream/\(rawValue)" }
}

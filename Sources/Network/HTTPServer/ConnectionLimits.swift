/// The limits of a client port, on a member or a proxy.
package struct ConnectionLimits: Sendable {
    /// `--max-connections`. More clients are refused, unless an idle connection can be closed.
    package var connectionsMax = Int.max
    /// A connection that is idle for this long may be closed to make room.
    package var idleBeforeEviction = Duration.seconds(10)
    /// The time from the first byte of a request to the end of its headers.
    package var headTimeout = Duration.seconds(30)
    /// The longest pause in a body.
    package var bodyPauseMax = Duration.seconds(60)
    /// The time limit for a complete body.
    package var bodyTimeout = Duration.seconds(600)
    /// The longest time for which a client may read nothing of its response.
    package var unreadAnswerTimeout = Duration.seconds(60)
    /// How long a stopping server waits for clients to read their responses.
    package var stopTimeout = Duration.seconds(5)

    /// The limit of the target, and of a header field with its name. Some clients send values in
    /// the query, and etcd limits only the sum of all fields.
    package var headerFieldBytesMax = 1 << 20
    /// The limit of the target and all header fields together.
    package var headerBytesMax = 1 << 20
    package var headerFieldsMax = 256

    /// `--cors`: the origins of web pages that may send requests; `*` for all.
    package var allowedOrigins: Set<String> = []
    /// `--host-whitelist`: see `HostNames`.
    package var hostNames: Set<String> = []

    package init() {}
}

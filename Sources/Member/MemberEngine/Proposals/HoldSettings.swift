/// When a leader holds appends back for the next write, and for how long.
package struct HoldSettings: Sendable {
    /// Nothing that a follower waits for is held longer.
    package var limit = Duration.milliseconds(2)
    /// So many batches in a row make a run.
    package var runLengthMin = 16
    /// How long a follower is exempt after a request. One with clients asks for the leader's time
    /// every second.
    package var exemption = Duration.milliseconds(2500)

    package init() {}

    /// A member that is alone holds back only the record of its commit index. No client waits for
    /// that, and each one costs a wake-up of the log's thread.
    package func limit(isAlone: Bool) -> Duration { isAlone ? limit * 10 : limit }
}

package import Addresses
package import Cluster
package import NIOCore
package import RaftModel
package import Sockets

/// The settings of a `PeerTransport`, constant while it runs.
package struct TransportConfiguration: Sendable {
    package var member: MemberID
    package var cluster: ClusterID
    /// Where peers reach this member. Sent in the header `X-PeerURLs`.
    package var peerURLs: [EndpointURL]
    /// The members' URLs in this member's flags. They are asked about unknown senders, too, as the
    /// members in the log may all have been replaced.
    package var configuredMemberURLs: [EndpointURL] = []
    package var features: PeerFeatures = .supported
    /// Members that join and proxies learn it from `GET /members`.
    package var mode: @Sendable () -> EtcdMode.Report? = { nil }
    package var compatibility = PeerCompatibility()
    package var timing: Timing
    package var bounds = Bounds()
    package var tls = TransportSecurity()
    /// Measures the memory that is left below the limit.
    package var memoryRoomBytes: @Sendable () -> Int = { .max }

    /// - Parameter electionTimeout: lengthens the dial timeout, as in etcd.
    package init(
        member: MemberID, cluster: ClusterID, peerURLs: [EndpointURL],
        electionTimeout: Duration = .seconds(1)
    ) {
        precondition(member != .none, "id 0 is no member")
        self.member = member
        self.cluster = cluster
        self.peerURLs = peerURLs
        timing = Timing()
        timing.dialTimeout = .seconds(1) + TimeAmount(electionTimeout) / 5
    }

    /// Source: `reference/peer-protocol.md` §3, §5 and §9.
    package struct Timing: Sendable {
        package var dialTimeout: TimeAmount = .milliseconds(1200)
        /// Between the end of a stream, or a failed dial, and the next dial.
        package var redialDelay: TimeAmount = .milliseconds(100)
        /// The delay doubles up to this value after ten failures in a row. A peer that connects to
        /// this member is dialled at once. A new cluster at the peer's URL waits 0.5 s for a call.
        package var redialDelayMax: TimeAmount = .milliseconds(400)
        /// The interval of heartbeats on an idle served stream.
        package var linkHeartbeat: TimeAmount = .nanoseconds(5_000_000_000 / 3)
        /// A connection without progress for this time is closed.
        package var silenceMax: TimeAmount = .seconds(5)
        /// The time for receiving a whole request. Snapshots are exempt, as this member sets their
        /// pace.
        package var requestMax: TimeAmount = .seconds(600)
        /// As `silenceMax`, from the last byte of a snapshot to the answer. The receiver writes and
        /// verifies it first.
        package var snapshotAnswerMax: TimeAmount = .seconds(60)
        /// As `silenceMax`, while a snapshot is being sent. The receiver's disk may be slow.
        package var snapshotSilenceMax: TimeAmount = .seconds(30)
        package var probeInterval: TimeAmount = .seconds(4)
        package var clockDifferenceMax: TimeAmount = .seconds(1)

        package init() {}
    }

    package struct Bounds: Sendable {
        /// One message on a stream, or all entries of one frame. It has room for the largest
        /// request that any member can be set to take, which has 128 MiB.
        package var streamMessageBytesMax = 130 << 20
        /// The body of a POST, which can hold the snapshot of an etcd member.
        package var postBytesMax = 512 << 20
        /// Unsent bytes of each stream.
        package var streamQueueBytesMax = 64 << 20
        package var streamQueueMessagesMax = 4096
        /// Accepted connections. Above the limit, the one that has been silent for longest is
        /// closed. Fits into the descriptors that are reserved from clients.
        package var connectionsMax = 128
        /// Unsent answers of each accepted connection. Above the limit, the next one is the last.
        package var answerQueueBytesMax = 1 << 20
        /// A POST with a longer body is received alone, as bodies are kept in memory.
        package var smallPostBytesMax = 8 << 20
        /// A longer body is decoded on another thread. This size takes a millisecond or two.
        package var promptPostBytesMax = 256 << 10
        /// Messages waiting for one of the peer's POST connections.
        package var postQueueMessagesMax = 64
        package var postConnectionsMax = 4
        /// Limits a snapshot's transfer, so that disk and network have time for messages.
        package var snapshotBytesPerSecond = 64 << 20
        /// The answer to a request of `PeerClient`.
        package var answerBytesMax = HTTPCaller.defaultResponseBytesMax
        /// Unknown senders that are answered by POST.
        package var remotesMax = 16

        package init() {}
    }
}

extension TimeAmount {
    static func / (amount: TimeAmount, divisor: Int64) -> TimeAmount {
        .nanoseconds(amount.nanoseconds / divisor)
    }
}

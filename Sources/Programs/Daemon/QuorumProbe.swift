import Addresses
import Cluster
import NIOCore
import RaftModel
import Sockets

/// Finds out whether so many voters are stopped that no member could join the cluster.
final class QuorumProbe {
    private static let pause = TimeAmount.seconds(1)

    private(set) var isClusterDown = false
    private let eventLoop: any EventLoop
    private var nextAt: NIODeadline

    init(on eventLoop: any EventLoop) {
        (self.eventLoop, nextAt) = (eventLoop, .now() + Self.pause)
    }

    /// Probes the voters' peer ports, if that is due.
    func update(voters: [Member], own: MemberID) {
        guard nextAt <= .now(), !voters.isEmpty else { return }
        nextAt = .distantFuture
        let runs = voters.map { $0.id == own ? eventLoop.makeSucceededFuture(true) : mayRun($0) }
        EventLoopFuture.whenAllSucceed(runs, on: eventLoop).assumeIsolated().whenSuccess { runs in
            self.isClusterDown = 2 * runs.count { $0 } <= runs.count
            self.nextAt = .now() + Self.pause
        }
    }

    private func mayRun(_ member: Member) -> EventLoopFuture<Bool> {
        let findings = member.peerURLs.compactMap { try? EndpointURL($0) }.map {
            PortProbe($0, timeout: .seconds(3), on: eventLoop).result
        }
        return EventLoopFuture.whenAllSucceed(findings, on: eventLoop).map {
            // A name without an address says nothing about its member.
            !$0.allSatisfy { $0 == .closed || $0 == .silent }
        }
    }
}

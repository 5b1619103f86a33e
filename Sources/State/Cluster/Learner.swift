package import RaftModel

/// A learner: a member that was added and does not vote yet. The leader promotes it once it has the
/// log, so adding a member that never starts does not change the quorum.
///
///     POST /v2/members ─▶ learner ──has the log──▶ conf change ─▶ member
///                             └──── DELETE, or no conf change allowed ──▶ removed
///
/// A key in the store, `/0/kvd/newcomers/ID`, records the state. Ordinary commands write it, so
/// etcd can read such logs and snapshots, and ignores the key. The key has no meaning once a conf
/// change has added or removed the id.
///
///     value = the context of the future conf change, {"id":…,"peerURLs":[…]}
///           | removed
package enum Learner: Equatable, Sendable {
    case waiting(Member)
    case removed

    package static let removedValue = Array("removed".utf8)

    /// Returns nil if the value is malformed.
    package init?(_ id: MemberID, value: [UInt8]) {
        if value == Self.removedValue {
            self = .removed
        } else if let member = try? MemberJSON.member(fromContext: value), member.id == id {
            self = .waiting(member)
        } else {
            return nil
        }
    }
}

extension ConfChange {
    /// Adds a learner of the v3 API, which waits for `promoting`. It is refused if the cluster has
    /// `learnersMax` of them.
    package static func adding(learner: Member, learnersMax: Int) -> ConfChange {
        let context = MemberJSON.context(ofLearner: learner, learnersMax: learnersMax)
        var change = ConfChange(kind: .add, member: learner.id, context: context)
        change.isLearner = true
        return change
    }

    package static func promoting(_ id: MemberID) -> ConfChange {
        ConfChange(kind: .add, member: id, context: MemberJSON.context(ofPromoted: id))
    }

    /// Whether this is etcd 3's promotion of a learner, which the log records as a second addition.
    package var isPromotion: Bool { kind == .add && MemberJSON.isPromotion(context) }
}

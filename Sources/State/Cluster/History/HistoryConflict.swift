package import RaftModel

/// Why a peer is kept out, for an operator.
package struct HistoryConflict: Equatable, Sendable, CustomStringConvertible {
    package let peer: MemberID
    private let member: MemberID
    private let own: ClusterHistory
    /// nil if the peer tells none.
    private let other: ClusterHistory?

    package init(of claim: HistoryClaim, with peer: MemberID, in other: ClusterHistory?) {
        (self.peer, member, own, self.other) = (peer, claim.member, claim.history, other)
    }

    /// It names both members, because the log of each shows it.
    package var description: String { text(of: "member \(member)", peer: "\(peer)") }

    package func text(of subject: String, peer name: String) -> String {
        let theirs = other.map { "has \($0)" } ?? "runs etcd or an earlier kvd, and reports none"
        return "history mismatch: \(subject) has \(own), but member \(name) \(theirs)\(cause)"
    }

    private var cause: String {
        guard let other, own.origin == other.origin, own.fork.parent == other.fork.parent else {
            return ""
        }
        if own.name != nil, own.name == other.name {
            return ". Their logs have diverged, as when data dirs are replaced by earlier copies"
        }
        switch own.origin {
        case .restored where own.isByOtherTool != other.isByOtherTool:
            return ". They were restored by different tools"
        case .restored where !own.beginsLike(other):
            return ". They were restored to different points"
        case .restored: return ". They are from two restores of that point"
        case .new: return ". The cluster was started twice with empty data dirs"
        default: return ""
        }
    }

    package var help: String {
        let upgrade = other == nil ? " It also needs this version of kvd." : ""
        return """
            stop the member whose data you do not want, and move its data dir aside.\(upgrade) If \
            it has never run in the wanted history, start it with --initial-cluster-state \
            existing. Otherwise remove it and add it again, or restore all members from one backup \
            with one tool
            """
    }
}

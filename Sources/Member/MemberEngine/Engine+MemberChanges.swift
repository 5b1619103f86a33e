import Cluster
import Logging
import Raft
package import RaftModel
import StateMachine

/// Conf changes that clients request, from the request to its answer.
extension Engine {
    /// Proposes a client's conf change. The answer, a `.memberChange`, is in the `Effects` of a
    /// later pump, under `ticket`: when the change is applied or has timed out.
    ///
    /// Sets the change's id.
    ///
    /// - Parameter isForced: skips the check of `--strict-reconfig-check`.
    package func propose(_ change: ConfChange, isForced: Bool = false, ticket: Ticket) {
        if let refusal = refusalOfProposals {
            return answer(ticket, change.kind, .failure(.refused(refusal)))
        }
        if proposeLearnerChange(change, ticket) { return }
        if configuration.refusesUnsafeReconfiguration, !isForced,
            let fault = quorumFault(after: change)
        {
            return answer(ticket, change.kind, .failure(fault))
        }
        var change = change
        change.id = requestIDs.next()
        pending.add(
            .memberChange(ticket, change.kind), id: change.id, deadline: now + requestTimeout)
        memberChanges.add(change)
    }

    /// Returns why `--strict-reconfig-check` forbids a change, or nil.
    private func quorumFault(after change: ConfChange) -> MemberChangeError? {
        guard membership.keepsQuorum(after: change.kind, change.member) else {
            serverLog.warning(
                "re-configuration failed due to not enough started members: \(membership.standing)")
            return .tooFewStarted
        }
        guard change.kind == .remove, membership[change.member] != nil else { return nil }
        let left = membership.members.filter { $0.id != change.member }
        let missing = left.filter { $0.id != configuration.member && !isReachable($0.id) }
        guard left.count - missing.count <= left.count / 2, !left.isEmpty else { return nil }
        serverLog.warning(
            """
            re-configuration failed: \(missing.count) of the \(left.count) members that would be \
            left cannot be reached
            """)
        return .unreachable(missing, of: left.count)
    }

    /// Proposes the next conf change, if one is due and there is a leader.
    func proposeMemberChange() {
        guard !memberChanges.isEmpty, raft.leader != .none else { return }
        guard
            let entry = memberChanges.due(
                now: now, applied: appliedIndex, repeatInterval: electionTimeout)
        else { return }
        handOverBefore(entry)
        do throws(ProposalError) {
            try raft.propose([entry])
            memberChanges.proposed(now: now)
        } catch {
            // A later pump tries again.
        }
    }

    /// Takes proposals that other members forwarded.
    func receiveProposals(_ message: Message) {
        for entry in message.entries where entry.kind == .confChange { handOverBefore(entry) }
        if membership[message.from] == nil {
            receiveFromNonMember(message)
        } else {
            raft.step(message)
        }
    }

    /// A leader that is to be removed hands over first, so that writes continue. The next leader
    /// removes it. Like all proposals, the conf change waits during the transfer. If no member
    /// takes over, this leader proposes it.
    private func handOverBefore(_ entry: Entry) {
        guard raft.isLeader, !raft.isTransferring, let change = try? ConfChange.decode(entry.data),
            change.kind == .remove, change.member == configuration.member,
            change.id != handedOverFor
        else { return }
        handedOverFor = change.id
        guard raft.features.leaderTransfer, handOverLeadership() else { return }
        serverLog.info("this member is to be removed, and hands leadership over first")
    }

    /// This leader refused the conf change, because another one is pending or a member has to
    /// rejoin first.
    func memberChangeRefused(_ entry: Entry) {
        guard let id = Self.id(ofConfChange: entry) else { return }
        let mustRejoin = raft.rejoiningMember(needed: entry) != nil
        memberChanges.refused(id, until: mustRejoin ? .max : raft.lastIndex)
    }

    /// Answers the client that waits for the conf change in `entry`, if it is one of this member's.
    func answerMemberChange(
        _ entry: Entry, _ result: Result<Membership.Effect, MembershipError>
    ) {
        guard let id = Self.id(ofConfChange: entry) else { return }
        memberChanges.settled(id)
        switch pending.take(id) {
        case .memberChange(let ticket, let kind)?:
            answer(ticket, kind, result.mapError(MemberChangeError.membership))
        case .promotion(let learner)?: promoted(learner, result)
        case .client?, .publication?, .timeMark?, nil: break
        }
    }

    /// Answers the client that removed this member while it was the leader. The next leader carried
    /// out the removal, and other members may report it before the conf change arrives here.
    func answerOwnRemoval() {
        guard let id = handedOverFor, case .memberChange(let ticket, let kind)? = pending.take(id)
        else { return }
        answer(ticket, kind, .success(.removed(configuration.member)))
    }

    func answer(
        _ ticket: Ticket, _ kind: ConfChange.Kind,
        _ result: Result<Membership.Effect, MemberChangeError>
    ) {
        learnersAsked[ticket] = nil
        effects.answers.append((ticket, .memberChange(kind, result)))
    }

    /// Returns nil if no client waits for the change, as for those of the first configuration.
    private static func id(ofConfChange entry: Entry) -> UInt64? {
        guard let change = try? ConfChange.decode(entry.data), change.id != 0 else { return nil }
        return change.id
    }
}

import Cluster
import Logging
import Raft
import RaftModel
import StateMachine

/// Learners: members that get the log but do not vote yet. Used only if every member is a kvd that
/// supports them. Otherwise a new member is added by a conf change at once, as in etcd.
extension Engine {
    /// Proposes a client's change as a command if it concerns a learner. Returns false if it does
    /// not.
    func proposeLearnerChange(_ change: ConfChange, _ ticket: Ticket) -> Bool {
        guard membership.enrolled(change.member)?.isEtcdLearner != true else { return false }
        let known = membership.learner(change.member)
        let isNew = change.kind == .add && raft.features == .kvd
        // A learner whose addition is still pending is removed by a command after it.
        let isComing = change.kind == .remove && learnersAsked.values.contains(change.member)
        guard known != nil || isNew || isComing else { return false }
        var request = Request(
            method: .put, path: Array(StorePath.learner(change.member).utf8),
            value: change.context)
        do throws(MembershipError) {
            switch change.kind {
            case .add, .update:
                guard let member = try Membership.context(of: change) else {
                    throw MembershipError(.unreadableContext, change.member)
                }
                if change.kind == .add, known != nil {
                    throw MembershipError(.idExists, change.member)
                }
                try membership.validate(learner: member)
                // The update must not restore a learner that is removed meanwhile.
                if let known {
                    request.previousValue = MemberJSON.context(known)
                } else {
                    request.previousExists = false
                }
            case .remove: request.value = Learner.removedValue
            }
        } catch {
            answer(ticket, change.kind, .failure(.membership(error)))
            return true
        }
        if isNew { learnersAsked[ticket] = change.member }
        request.withView { view in enqueue(view, owner: .memberChange(ticket, change.kind)) }
        return true
    }

    /// Answers the client whose change of a learner was applied.
    func answerLearnerChange(
        _ ticket: Ticket, _ kind: ConfChange.Kind, _ command: Applied.Outcome
    ) {
        switch command.note {
        case .learner(_, .success(let effect))?: answer(ticket, kind, .success(effect))
        // The learner has just become a voter, which a conf change removes.
        case .learner(let id, .failure(let error))?
        where kind == .remove && error.code == .idExists:
            propose(ConfChange(kind: .remove, member: id), ticket: ticket)
        case .learner(_, .failure(let error))?: answer(ticket, kind, .failure(.membership(error)))
        // Another change of this learner came first.
        default: answer(ticket, kind, .failure(.refused(.timedOut)))
        }
    }

    func learnerChanged(_ id: MemberID, _ result: Result<Membership.Effect, MembershipError>) {
        guard case .success(let effect) = result else { return }
        noteMembership()
        effects.peersChanged = true
        describe(effect)
        switch effect {
        case .added: serverLog.notice("member \(id) votes when it has the log")
        case .updated: break
        case .removed:
            earlyPublications[id] = nil
            if id == configuration.member { stopServing(.removedFromCluster) }
        }
    }

    // MARK: Learners that run etcd

    /// Takes proposals of a sender that is not a member yet.
    ///
    /// An etcd 2.3 publishes its attributes as soon as it hears a leader, because in etcd it is a
    /// member by then. Other etcds crash when they apply attributes of an unknown member, and
    /// reject a snapshot with them. So the attributes wait here until the conf change is applied,
    /// and follow it in the log.
    func receiveFromNonMember(_ message: Message) {
        var message = message
        message.entries.removeAll { entry in
            guard entry.kind == .normal, let (id, command) = Self.publication(in: entry),
                membership.learner(id)?.isEtcdLearner == false
            else { return false }
            earlyPublications[id] = command
            return true
        }
        if !message.entries.isEmpty { raft.step(message) }
    }

    private static func publication(in entry: Entry) -> (MemberID, QueuedCommand)? {
        entry.data.withUnsafeBytes { bytes in
            guard let view = try? RequestView.decode(bytes), view.method == .put,
                let id = StorePath.memberPublished(
                    at: String(decoding: view.path, as: UTF8.self))
            else { return nil }
            return (id, QueuedCommand(id: view.id, entry: entry))
        }
    }

    /// Called after a conf change is applied. Proposes the attributes that a new member published
    /// too early.
    func releasePublication(after effect: Membership.Effect) {
        switch effect {
        case .added(let member):
            guard let command = earlyPublications.removeValue(forKey: member.id) else { return }
            queue.append(command)
        case .removed(let id): earlyPublications[id] = nil
        case .updated: break
        }
    }

    // MARK: Promotion

    /// A leader's duty: turns learners that have the log into voters, one at a time.
    func promoteLearner() {
        guard !membership.learners.isEmpty, !isPromoting, isEstablishedLeader else { return }
        let ready = raft.memberStatuses.first { status in
            !status.isVoter && status.mode == .replicate && status.match > 0
                && status.isRecentlyActive && status.match + Self.lagMax >= raft.commitIndex
                // An operator decides on the learners of etcd 3.
                && membership.enrolled(status.id) == nil
        }
        guard let ready, let member = membership.learner(ready.id) else { return }
        var change = ConfChange(
            kind: .add, member: member.id, context: MemberJSON.context(member))
        change.id = requestIDs.next()
        isPromoting = true
        pending.add(.promotion(member.id), id: change.id, deadline: now + requestTimeout)
        memberChanges.add(change)
        serverLog.info("member \(member.id) has the log: it is to vote from now on")
    }

    /// The committed entries that a learner may lack. Under load, some are always in flight.
    private static var lagMax: UInt64 { 1000 }

    /// Called when the conf change of a learner is applied. If it was refused, it always will be,
    /// so the learner is removed.
    func promoted(_ id: MemberID, _ result: Result<Membership.Effect, MembershipError>) {
        isPromoting = false
        guard case .failure(let error) = result, membership.learner(id) != nil else { return }
        serverLog.warning("member \(id) cannot vote, and is removed: \(error)")
        put(Array(StorePath.learner(id).utf8), Learner.removedValue, owner: nil)
    }
}

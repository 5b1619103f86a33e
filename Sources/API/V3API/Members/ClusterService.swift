import Addresses
import ClientPort
import Cluster
import GRPCServer
import MemberEngine
import NIOCore
import Platform
import RaftModel
import StateMachine
import V3Model
import V3Store

/// `etcdserverpb.Cluster`.
///
/// A member that is added as a learner waits for `MemberPromote`. Any other one gets its vote when
/// it has the log, as with the v2 API, and is listed as a voter from the start.
final class ClusterService: V3Service {
    private unowned let v3: V3Loop

    init(_ v3: V3Loop) { self.v3 = v3 }

    var methods: [String: Method] {
        [
            "/etcdserverpb.Cluster/MemberList": v3.unary(list),
            "/etcdserverpb.Cluster/MemberAdd": v3.unary(add),
            "/etcdserverpb.Cluster/MemberRemove": v3.unary(remove),
            "/etcdserverpb.Cluster/MemberUpdate": v3.unary(update),
            "/etcdserverpb.Cluster/MemberPromote": v3.unary(promote),
            "/kvd.Cluster/Adopt": v3.unary(adopt),
        ]
    }

    private var listing: MemberListResponse {
        MemberListResponse(
            header: v3.header(revision: 0),
            members: v3.engine.membership.listed.map(MemberInfo.init))
    }

    private func list(
        _ call: any Call, _ request: MemberListRequest, _ caller: Caller
    ) throws(V3Error) {
        v3.readOutline(isSerializable: !request.linearizable, for: call) {
            [self] outline throws(V3Error) in
            // A member that has just started may learn only now that auth is on.
            try outline.users.authorizeUser(caller)
            call.reply(listing)
        }
    }

    // MARK: - Changes

    private func add(_ call: any Call, _ request: MemberAddRequest, _ caller: Caller)
        throws(V3Error)
    {
        let urls = try urls(request.peerURLs)
        asRoot(call, caller) { [self] () throws(V3Error) in
            let member = try newMember(at: urls, isLearner: request.isLearner)
            (call as? AuditedCall)?.describe(member: member.id.rawValue)
            let reply = { [self] in
                let all = listing
                call.reply(
                    MemberAddResponse(
                        header: all.header, member: MemberInfo(member), members: all.members))
            }
            guard request.isLearner else {
                let context = MemberJSON.context(member)
                let change = ConfChange(kind: .add, member: member.id, context: context)
                return propose(change, for: call, then: reply)
            }
            let limit = v3.member.configuration.v3.learnersMax
            // A kvd before 0.3 does not know such a learner.
            v3.whenOn(for: call) { [self] in
                propose(.adding(learner: member, learnersMax: limit), for: call, then: reply)
            }
        }
    }

    /// Its id is a hash of the URLs and the time. One that was removed in this second is skipped.
    private func newMember(at urls: [EndpointURL], isLearner: Bool) throws(V3Error) -> Member {
        let membership = v3.engine.membership
        var seconds = WallClock.unixNanoseconds / 1_000_000_000
        while membership.removed.contains(Member(added: urls, atUnixSeconds: seconds).id) {
            seconds += 1
        }
        var member = Member(added: urls, atUnixSeconds: seconds)
        member.isEtcdLearner = isLearner
        guard Set(member.peerURLs).isDisjoint(with: membership.listed.flatMap(\.peerURLs)) else {
            throw .peerURLsExist
        }
        return member
    }

    private func remove(_ call: any Call, _ request: MemberRemoveRequest, _ caller: Caller) {
        asRoot(call, caller) { [self] in
            let change = ConfChange(kind: .remove, member: MemberID(request.id))
            propose(change, for: call) { [self] in call.reply(listing) }
        }
    }

    private func update(
        _ call: any Call, _ request: MemberUpdateRequest, _ caller: Caller
    ) throws(V3Error) {
        let member = Member(
            id: MemberID(request.id), peerURLs: try urls(request.peerURLs).map(\.description))
        asRoot(call, caller) { [self] in
            var member = member
            // An older etcd would list the learner as a voter otherwise.
            member.isEtcdLearner = v3.engine.membership.isEtcdLearner(member.id)
            let context = MemberJSON.record(member)
            let change = ConfChange(kind: .update, member: member.id, context: context)
            propose(change, for: call) { [self] in call.reply(listing) }
        }
    }

    private func promote(_ call: any Call, _ request: MemberPromoteRequest, _ caller: Caller) {
        let id = MemberID(request.id)
        asRoot(call, caller) { [self] () throws(V3Error) in
            guard let member = v3.engine.membership.listed.first(where: { $0.id == id }) else {
                throw .memberNotFound
            }
            guard member.isEtcdLearner else { throw .notLearner }
            v3.whenOn(for: call) { [self] in promoteIfCaughtUp(id, for: call) }
        }
    }

    private func promoteIfCaughtUp(_ id: MemberID, for call: any Call) {
        v3.ask(.isCaughtUp(id), for: call) { [self] answer throws(V3Error) in
            guard answer == 1 else { throw .learnerNotReady }
            propose(.promoting(id), for: call) { [self] in call.reply(listing) }
        }
    }

    /// Ends the sharing of the log with etcd 3: see `EtcdAdoption`.
    private func adopt(_ call: any Call, _ request: EmptyMessage, _ caller: Caller) {
        asRoot(call, caller) { [self] in adopt(for: call, attemptsLeft: 20, isProposed: false) }
    }

    private func adopt(for call: any Call, attemptsLeft: Int, isProposed: Bool = true) {
        guard v3.outline.logMode.admitsEtcds else {
            return call.reply(HeaderResponse(header: v3.header(revision: v3.outline.revision)))
        }
        guard attemptsLeft > 0, call.isOpen else { return call.finish(V3Error.timedOut) }
        call.mayCommit = true
        v3.inspect(for: call, { $0.adoptLog() }) { [self] refusal throws(V3Error) in
            // The entry of an earlier attempt can still be committed.
            if let refusal, !isProposed { throw V3Error(refusal) }
            v3.engine.requestTurn()
            v3.schedule(in: .milliseconds(250)) { [self] in
                adopt(for: call, attemptsLeft: attemptsLeft - 1)
            }
        }
    }

    /// No permission is checked when a conf change is applied. So the check here needs the present
    /// users, and it gets the present members, too.
    private func asRoot(
        _ call: any Call, _ caller: Caller, then: @escaping () throws(V3Error) -> Void
    ) {
        v3.asRoot(caller, for: call) { _ throws(V3Error) in try then() }
    }

    private func urls(_ texts: [String]) throws(V3Error) -> [EndpointURL] {
        guard let urls = try? EndpointURL.list(requested: texts), !urls.isEmpty else {
            throw .invalidMemberURLs
        }
        // An etcd 2.3 or a kvd before 0.3 cannot use a socket. A cluster that has one has neither.
        let known = v3.engine.membership.listed.flatMap(\.peerURLs)
        guard
            !urls.contains(where: \.isUnixSocket) || known.contains(where: { $0.hasPrefix("unix") })
        else { throw .invalidMemberURLs }
        return urls
    }

    private func propose(_ change: ConfChange, for call: any Call, then: @escaping () -> Void) {
        guard !v3.isAbandoned(call) else { return call.finish(V3Error(.abandoned)) }
        call.mayCommit = true
        let isPromotion = change.isPromotion
        let ticket = v3.ticket { outcome in
            call.presence.answered()
            switch outcome {
            case .memberChange(_, .success): then()
            case .memberChange(_, .failure(let error)):
                let failure = V3Error(error)
                call.finish(isPromotion && failure == .memberExists ? .notLearner : failure)
            case .refused(let refusal): call.finish(V3Error(refusal))
            default: call.finish(V3Error.timedOut)
            }
        }
        // A learner has no vote, and one that is promoted runs. Neither endangers the quorum.
        v3.engine.propose(change, isForced: change.isLearner || isPromotion, ticket: ticket)
        call.presence.proposed(ticket, to: v3.engine)
    }
}

extension MemberInfo {
    fileprivate init(_ member: Member) {
        self.init(
            id: member.id.rawValue, name: member.name, peerURLs: member.peerURLs,
            clientURLs: member.clientURLs, isLearner: member.isEtcdLearner)
    }
}

extension V3Error {
    fileprivate init(_ error: MemberChangeError) {
        switch error {
        case .refused(let refusal): self.init(refusal)
        case .tooFewStarted: self = .tooFewStartedMembers
        case .unreachable: self = .unhealthy
        case .membership(let error):
            switch error.code {
            case .idRemoved, .idNotFound: self = .memberNotFound
            case .idExists: self = .memberExists
            case .peerURLExists: self = .peerURLsExist
            case .unreadableContext: self = .invalidMemberURLs
            case .tooManyLearners: self = .tooManyLearners
            }
        }
    }
}

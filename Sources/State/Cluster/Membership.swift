package import RaftModel
import TextFormats

/// The members of a cluster as of an applied entry, and the ids that were removed for good.
///
/// `MemberEngine` holds one and updates it with each applied entry, together with the store's `/0`.
/// The same entries produce the same membership on every member.
package struct Membership: Equatable, Sendable {
    /// Sorted by id.
    package private(set) var members: [Member]
    /// Removed ids, which are never used again.
    package private(set) var removed: Set<MemberID>
    /// Members without a vote (learners), sorted by id. Their ids are neither in `members` nor in
    /// `removed`. Conf changes add and remove those of etcd 3, and commands kvd's: see `Learner`.
    package private(set) var learners: [Member] = []

    package init(_ members: [Member] = [], removed: Set<MemberID> = []) {
        precondition(Set(members.map(\.id)).count == members.count, "ids of members are unique")
        precondition(members.allSatisfy { !removed.contains($0.id) }, "a removed id stays removed")
        let sorted = members.sorted { $0.id < $1.id }
        self.members = sorted.filter { !$0.isEtcdLearner }
        learners = sorted.filter(\.isEtcdLearner)
        self.removed = removed
    }

    package subscript(id: MemberID) -> Member? {
        position(of: id).map { members[$0] }
    }

    package var ids: [MemberID] { members.map(\.id) }

    /// Members and learners, sorted by id, as the API lists them.
    package var listed: [Member] {
        learners.isEmpty ? members : (members + learners).sorted { $0.id < $1.id }
    }

    package func learner(_ id: MemberID) -> Member? { learners.first { $0.id == id } }

    package func isEtcdLearner(_ id: MemberID) -> Bool { learner(id)?.isEtcdLearner ?? false }

    /// Returns a member that a conf change has added: a voter, or a learner of etcd 3.
    package func enrolled(_ id: MemberID) -> Member? {
        self[id] ?? learners.first { $0.id == id && $0.isEtcdLearner }
    }

    /// Applies the value of a learner's key and returns its effect. Throws if the id is a member's
    /// or was removed.
    package mutating func settle(
        _ id: MemberID, _ learner: Learner
    ) throws(MembershipError) -> Effect {
        guard enrolled(id) == nil else { throw MembershipError(.idExists, id) }
        guard !removed.contains(id) else { throw MembershipError(.idRemoved, id) }
        let old = self.learner(id)
        learners.removeAll { $0.id == id }
        switch learner {
        case .removed:
            removed.insert(id)
            return .removed(id)
        case .waiting(let member):
            learners.append(member)
            learners.sort { $0.id < $1.id }
            return old == nil ? .added(member) : .updated(member)
        }
    }

    /// All client URLs, sorted. `/v2/machines` joins them by `, `.
    package var clientURLs: [String] {
        members.flatMap(\.clientURLs).sorted { $0.precedesBytewise($1) }
    }

    /// Throws if `change` must not be applied. The result must be the same on every member.
    ///
    /// Source: `reference/disk-format.md` §4.2. `context` is the member in the change, or nil for a
    /// removal.
    package func validate(
        _ kind: ConfChange.Kind, _ id: MemberID, context: Member?
    ) throws(MembershipError) {
        guard !removed.contains(id) else { throw MembershipError(.idRemoved, id) }
        switch kind {
        case .add:
            guard self[id] == nil else { throw MembershipError(.idExists, id) }
            try checkURLs(of: context, except: id)
        case .remove:
            guard enrolled(id) != nil else { throw MembershipError(.idNotFound, id) }
        case .update:
            guard enrolled(id) != nil else { throw MembershipError(.idNotFound, id) }
            try checkURLs(of: context, except: id)
        }
    }

    /// Whether the started members are a quorum after a change, so that the cluster stays
    /// available. A member counts as started once it has published its attributes.
    ///
    /// A cluster of one may always add a second member, because it could not grow otherwise.
    package func keepsQuorum(after kind: ConfChange.Kind, _ id: MemberID) -> Bool {
        var started = members.filter(\.isStarted)
        switch kind {
        case .update: return true
        case .add:
            let count = members.count + 1
            return started.count > count / 2 || (started.count == 1 && count == 2)
        case .remove:
            let count = members.count - (self[id] == nil ? 0 : 1)
            started.removeAll { $0.id == id }
            return started.count > count / 2
        }
    }

    /// Learners that lose their only voter never get a leader.
    package var needsItsOnlyVoter: Bool { members.count == 1 && !learners.isEmpty }

    /// The number of started members, for messages.
    package var standing: String {
        "\(members.filter(\.isStarted).count) of \(members.count) members are started"
    }

    /// Validates and applies a committed conf change, and returns its effect. If the change is not
    /// allowed, it throws the error for the proposer and changes nothing.
    ///
    /// - Parameters:
    ///   - etcdLearnersMax: set if the rules are etcd 3's, whose changes name no limit.
    ///   - release: set if the rules are those of one release.
    package mutating func apply(
        _ change: ConfChange, etcdLearnersMax: Int? = nil, release: EtcdRelease? = nil
    ) throws(MembershipError) -> Effect {
        let context = try Self.context(of: change)
        if change.isPromotion {
            if release != nil, learner(change.member)?.isListedAsVoter == true {
                throw MembershipError(.idExists, change.member)
            }
            return .updated(try promote(change.member))
        }
        try validate(change.kind, change.member, context: context)
        switch (change.kind, context) {
        case (.add, var member?):
            if change.isLearner { try checkRoom(forLearnerIn: change, limit: etcdLearnersMax) }
            let wasEnrolled = enrolled(member.id) != nil
            if wasEnrolled, etcdLearnersMax != nil { throw MembershipError(.idExists, member.id) }
            member.isEtcdLearner = change.isLearner
            insertOrReplace(member)
            return wasEnrolled ? .updated(member) : .added(member)
        case (.update, let wanted?):
            guard var member = enrolled(change.member) else {
                throw MembershipError(.idNotFound, change.member)
            }
            member.peerURLs = wanted.peerURLs
            if member.isEtcdLearner, release?.forgetsUpdatedLearners == true {
                member.isListedAsVoter = !MemberJSON.isLearner(raftAttributes: change.context)
            }
            insertOrReplace(member)
            return .updated(member)
        case (.remove, _):
            members.removeAll { $0.id == change.member }
            learners.removeAll { $0.id == change.member }
            removed.insert(change.member)
            return .removed(change.member)
        case (.add, nil), (.update, nil):
            throw MembershipError(.unreadableContext, change.member)
        }
    }

    /// Stores the attributes that a member has published. Ignores unknown ids, because the member
    /// may have been removed in the meantime.
    package mutating func publish(_ attributes: MemberAttributes, of id: MemberID) {
        guard var member = enrolled(id) else { return }
        (member.name, member.clientURLs) = (attributes.name, attributes.clientURLs)
        insertOrReplace(member)
    }

    /// Makes learners of the listed voters that Raft does not count: see `Member.isListedAsVoter`.
    package mutating func limitVoters(to voters: [MemberID]) {
        for var member in members where !voters.contains(member.id) {
            (member.isEtcdLearner, member.isListedAsVoter) = (true, true)
            insertOrReplace(member)
        }
    }

    /// The effect of an applied conf change.
    package enum Effect: Equatable, Sendable {
        case added(Member)
        /// The member with its new peer URLs, or after its promotion by etcd 3.
        case updated(Member)
        case removed(MemberID)
    }

    /// Returns the member in `change`, or nil for a removal. Throws if its id is not the change's.
    package static func context(of change: ConfChange) throws(MembershipError) -> Member? {
        guard change.kind != .remove else { return nil }
        let member: Member
        do throws(JSONError) { member = try MemberJSON.member(fromContext: change.context) } catch {
            throw MembershipError(.unreadableContext, change.member)
        }
        guard member.id == change.member else {
            throw MembershipError(.unreadableContext, change.member)
        }
        return member
    }

    /// Throws if a learner's id is taken or removed, or if another member has one of its URLs.
    package func validate(learner: Member) throws(MembershipError) {
        guard self[learner.id] == nil else { throw MembershipError(.idExists, learner.id) }
        guard !removed.contains(learner.id) else {
            throw MembershipError(.idRemoved, learner.id)
        }
        let wanted = Set(learner.peerURLs)
        for other in listed where other.id != learner.id {
            guard wanted.isDisjoint(with: other.peerURLs) else {
                throw MembershipError(.peerURLExists, learner.id)
            }
        }
    }

    private func position(of id: MemberID) -> Int? {
        members.firstIndex { $0.id == id }
    }

    /// Adds a voter or a learner of etcd 3, in place of any member with its id.
    private mutating func insertOrReplace(_ member: Member) {
        members.removeAll { $0.id == member.id }
        learners.removeAll { $0.id == member.id }
        func insert(into list: inout [Member]) {
            list.insert(member, at: list.firstIndex { $0.id > member.id } ?? list.endIndex)
        }
        if member.isEtcdLearner { insert(into: &learners) } else { insert(into: &members) }
    }

    /// The change names the limit, because all members must decide alike. etcd 3.4 and 3.5 name
    /// none, and refuse a second learner.
    private func checkRoom(forLearnerIn change: ConfChange, limit: Int?) throws(MembershipError) {
        let limit = limit ?? MemberJSON.learnersMax(change.context)
        guard learners.count(where: \.isListedAsLearner) < limit else {
            throw MembershipError(.tooManyLearners, change.member)
        }
        guard enrolled(change.member) == nil else {
            throw MembershipError(.idExists, change.member)
        }
    }

    private mutating func promote(_ id: MemberID) throws(MembershipError) -> Member {
        guard var member = enrolled(id) else { throw MembershipError(.idNotFound, id) }
        guard member.isEtcdLearner else { throw MembershipError(.idExists, id) }
        (member.isEtcdLearner, member.isListedAsVoter) = (false, false)
        insertOrReplace(member)
        return member
    }

    private func checkURLs(of context: Member?, except own: MemberID) throws(MembershipError) {
        guard let context else { return }
        let wanted = Set(context.peerURLs)
        for member in members + learners.filter(\.isEtcdLearner) where member.id != own {
            guard wanted.isDisjoint(with: member.peerURLs) else {
                throw MembershipError(.peerURLExists, context.id)
            }
        }
    }
}

/// Why a conf change is refused. The description begins with etcd's text.
package struct MembershipError: Error, Equatable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        case idRemoved
        case idExists
        case idNotFound
        case peerURLExists
        /// The conf change does not contain the member that it adds or updates.
        case unreadableContext
        /// The v3 API has added as many learners as `--max-learners` allows.
        case tooManyLearners
    }

    package let code: Code
    package let id: MemberID

    package init(_ code: Code, _ id: MemberID) {
        (self.code, self.id) = (code, id)
    }

    /// etcd's text, used in logs and, after `etcdserver: `, in 409 answers.
    package var etcdText: String {
        switch code {
        case .idRemoved: "ID removed"
        case .idExists: "ID exists"
        case .idNotFound: "ID not found"
        case .peerURLExists: "peerURL exists"
        case .unreadableContext: "unreadable member context"
        case .tooManyLearners: "too many learner members in cluster"
        }
    }

    package var description: String { "\(etcdText): member \(id). \(advice)" }

    package var advice: String {
        switch code {
        case .idRemoved: "Add the member again: it gets a new id, and needs an empty data dir."
        case .idExists: "Give the member other peer URLs, or wait a second and add it again."
        case .idNotFound: "List the members and use an id from there."
        case .peerURLExists: "Give the member peer URLs that no other member has."
        case .unreadableContext: "Propose the change again through /v2/members."
        case .tooManyLearners: "Promote or remove a learner, or raise --max-learners."
        }
    }
}

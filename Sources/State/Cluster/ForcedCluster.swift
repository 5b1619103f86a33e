package import RaftModel

/// `--force-new-cluster`: the entries that turn a member's log into that of a cluster of one.
///
/// They are ordinary conf changes that remove every other member, marked as committed without a
/// quorum. So the others' ids are never reused, and the store's `/0` stays consistent. Source:
/// `reference/disk-format.md` §6.
package enum ForcedCluster {
    /// Returns the entries that the new cluster takes over from a log with this commit index.
    ///
    /// The commit index in a log lags behind the answers to clients, so later writes may have been
    /// acknowledged, and stay. They end at a conf change, which could remove the last member.
    package static func kept(_ entries: [Entry], commit: UInt64) -> ArraySlice<Entry> {
        entries.prefix { $0.index <= commit || $0.kind == .normal }
    }

    /// Returns the entries to append after `lastIndex`.
    ///
    /// - Parameters:
    ///   - own: this member. If it is not in `members`, as in a backup, it is added with etcd's
    ///     default peer URLs, which the operator should update.
    ///   - asLearner: this member, if it is a learner. It keeps its peer URLs.
    ///   - members: Raft's members as of `lastIndex`.
    ///   - learners: the learners as of `lastIndex`. They are removed, too.
    ///   - history: the new cluster's. Each removal has its text as the context, so that no crash
    ///     can part the two.
    package static func entries(
        own: MemberID, asLearner: Member? = nil, members: [MemberID], learners: [MemberID] = [],
        history: ClusterHistory? = nil, term: UInt64, lastIndex: UInt64
    ) -> [Entry] {
        var entries: [Entry] = []
        func append(_ kind: Entry.Kind, _ data: [UInt8]) {
            let index = lastIndex + UInt64(entries.count) + 1
            entries.append(Entry(kind: kind, term: term, index: index, data: data))
        }
        func append(_ change: ConfChange) { append(.confChange, change.encoded()) }
        for id in learners.sorted() where id != own {
            let removal = Request(
                method: .put, path: Array(StorePath.learner(id).utf8),
                value: Learner.removedValue)
            append(.normal, removal.encoded())
        }
        for id in members.sorted() where id != own {
            append(
                ConfChange(kind: .remove, member: id, context: Array((history?.text ?? "").utf8)))
        }
        guard !members.contains(own) else { return entries }
        if asLearner?.isEtcdLearner == true {
            append(.promoting(own))
        } else {
            let urls = asLearner?.peerURLs ?? ["http://localhost:2380", "http://localhost:7001"]
            let member = Member(id: own, peerURLs: urls, name: "")
            append(ConfChange(kind: .add, member: own, context: MemberJSON.context(member)))
        }
        return entries
    }

    /// Returns the history that a forced removal has begun, or nil for any other entry.
    package static func history(in entry: Entry) -> ClusterHistory? {
        guard entry.kind == .confChange, let change = try? ConfChange.decode(entry.data),
            change.kind == .remove, change.id == 0
        else { return nil }
        return ClusterHistory(text: String(decoding: change.context, as: UTF8.self))
    }

    /// Returns the learners after `entries`. May include former ones, because removing a learner
    /// twice is harmless.
    package static func learners(_ learners: [MemberID], after entries: [Entry]) -> [MemberID] {
        var result = Set(learners)
        for entry in entries where entry.kind == .confChange {
            guard let change = try? ConfChange.decode(entry.data), change.isLearner else {
                continue
            }
            result.insert(change.member)
        }
        for entry in entries where entry.kind == .normal && !entry.data.isEmpty {
            guard let request = try? Request.decode(entry.data), request.method == .put else {
                continue
            }
            let path = String(decoding: request.path, as: UTF8.self)
            if let id = StorePath.learner(at: path) { result.insert(id) }
        }
        return result.sorted()
    }

    /// Returns the members after the conf changes in `entries`, starting from `members`.
    ///
    /// - Parameter countsLearners: whether the learners of etcd 3 are members.
    package static func members(
        _ members: [MemberID], after entries: [Entry], countsLearners: Bool = false
    ) -> [MemberID] {
        var result = Set(members)
        for entry in entries where entry.kind == .confChange {
            guard let change = try? ConfChange.decode(entry.data) else { continue }
            switch change.kind {
            case .add: if countsLearners || !change.isLearner { result.insert(change.member) }
            case .remove: result.remove(change.member)
            case .update: break
            }
        }
        return result.sorted()
    }
}

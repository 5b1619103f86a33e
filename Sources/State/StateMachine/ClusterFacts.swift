package import Cluster
package import V2Store
import RaftModel

/// The cluster's metadata below `/0` of a store. Source: `reference/disk-format.md` §4.3.
package struct ClusterFacts {
    package private(set) var membership = Membership()
    package private(set) var version: SemanticVersion?
    let isV2Closed: Bool

    package init(_ tree: Tree) {
        isV2Closed = Self.node(at: StorePath.v2Closed, tree) != nil
        var removed: Set<MemberID> = []
        for id in Self.ids(below: StorePath.removedMembers, tree) { removed.insert(id) }
        var members: [Member] = []
        for id in Self.ids(below: StorePath.members, tree)
        where !removed.contains(id) && !Self.isOnlyPublished(id, tree) {
            members.append(Self.member(id, tree))
        }
        membership = Membership(members, removed: removed)
        for id in Self.ids(below: StorePath.learners, tree) {
            let value = Self.value(at: StorePath.learner(id), tree)
            guard let learner = value.flatMap({ Learner(id, value: $0) }) else { continue }
            // Fails for ids that have become members or were removed.
            _ = try? membership.settle(id, learner)
        }
        version = Self.value(at: StorePath.version, tree).flatMap {
            SemanticVersion(String(decoding: $0, as: UTF8.self))
        }
    }

    /// A learner's attributes can follow its removal in the log, and make it no member.
    private static func isOnlyPublished(_ id: MemberID, _ tree: Tree) -> Bool {
        node(at: StorePath.raftAttributes(id), tree) == nil
            && node(at: StorePath.learner(id), tree) != nil
    }

    private static func member(_ id: MemberID, _ tree: Tree) -> Member {
        let raft = value(at: StorePath.raftAttributes(id), tree)
        let urls = raft.flatMap { try? MemberJSON.peerURLs(fromRaftAttributes: $0) } ?? []
        let published = value(at: StorePath.attributes(id), tree)
        let attributes = published.flatMap { try? MemberJSON.attributes(from: $0) }
        var member = Member(
            id: id, peerURLs: urls, name: attributes?.name ?? "",
            clientURLs: attributes?.clientURLs ?? [])
        member.isEtcdLearner = raft.map(MemberJSON.isLearner(raftAttributes:)) ?? false
        return member
    }

    private static func ids(below path: String, _ tree: Tree) -> [MemberID] {
        guard let node = node(at: path, tree) else { return [] }
        var ids: [MemberID] = []
        var walk = node.walk(isRecursive: false, skipsHidden: false)
        while let step = walk.next() {
            switch step {
            case .file(let child), .open(let child):
                let name = child.withName { String(decoding: $0, as: UTF8.self) }
                // Other spellings of an id could name a member twice.
                if let id = MemberID(hex: name), "\(id)" == name { ids.append(id) }
            case .close: break
            }
        }
        return ids
    }

    private static func value(at path: String, _ tree: Tree) -> [UInt8]? {
        node(at: path, tree)?.withValue { Array($0) }
    }

    private static func node(at path: String, _ tree: Tree) -> Node? {
        Array(path.utf8).withUnsafeBytes { path in try? tree.node(at: path) }
    }
}

import Cluster
import Logging
import NIOCore
import PeerTransport
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage

/// Compares a trial import of etcd's data dir with the running members, before kvd changes the dir.
/// Blocks the starting thread.
struct ImportCheck {
    private enum Finding { case equal, different, behind }

    private let keys: HashedKeys
    private let client: PeerClient

    static func run(_ memory: StartMemory, as release: EtcdRelease, _ client: PeerClient)
        throws(StartError)
    {
        defer { Heap.trim() }
        let preview: StartPreview
        do { preview = try memory.preview(as: release) } catch {
            // The start reports any lasting fault.
            guard error.mayPass else { return }
            throw StartError(error)
        }
        let check = ImportCheck(keys: preview.keys, client: client)
        let peers = preview.members.peers.compactMap(Peer.init)
        var results = peers.map(check.compare)
        if results.contains(.different) || results.contains(.behind) {
            // A hash can be another one while its etcd compacts, and a peer can catch up.
            for _ in 0..<50 { StartupReservation.rest() }
            results = peers.map(check.compare)
        }
        // Without a quorum, a peer that is behind waits for this very member.
        let voters = Set(preview.members.membership.members.map(\.id))
        let runningCount = zip(peers, results).count { voters.contains($0.id) && $1 != nil }
        let haveQuorum = 2 * runningCount > voters.count
        let differing = zip(peers, results)
            .filter { $1 == .different || ($1 == .behind && haveQuorum) }.map { "\($0.0.id)" }
        let (revision, equalCount) = (check.keys.revision, results.count { $0 == .equal })
        guard differing.count <= equalCount else {
            throw StartError(
                "etcdmain",
                """
                kvd reads other v3 keys from this data dir at revision \(revision) than these \
                members have: \(differing.joined(separator: ", ")). The dir is unchanged, so etcd \
                can still use it. Start etcd, and compare `etcdctl endpoint hashkv --cluster`
                """)
        }
        Logger(label: "etcdmain").notice(
            equalCount > 0
                ? "the keys in etcd's data dir equal those of \(equalCount) running members"
                : "no member has a hash of revision \(revision): the keys are compared later")
    }

    /// Returns nil if the peer is down, or has compacted beyond this dir.
    private func compare(with peer: Peer) -> Finding? {
        // A peer may lack this revision, or tell its hash from before a compaction.
        for asked in [keys.revision, 0] {
            let response = try? client.send(KeyHash.call(at: asked), to: peer).wait()
            guard response != nil else { return nil }
            guard let other = KeyHash(response) else { continue }
            guard other.newestRevision >= keys.revision else { return .behind }
            let revision = asked > 0 ? asked : other.newestRevision
            let own = try? keys.hash(at: revision, after: other.compactRevision)
            guard let isSame = own?.matches(other) else { continue }
            // The peer may have compacted at this very revision since.
            let isEqual =
                isSame || (try? keys.hashOfCompaction(at: revision))?.matches(other) == true
            return isEqual ? .equal : .different
        }
        return nil
    }
}

import Addresses
import Cluster
import Logging
import NIOCore
import PeerTransport
import RaftModel
import ServerSettings
import Sockets
import StateRecovery
import Storage
import StorageIO

/// Decides whether `--force-new-cluster` takes effect. A flag that was forgotten in a unit must not
/// drop the members that were added since. It has no effect if there are other members, and
///
/// - the last start at this place had the flag, too, which `member/FORCED` shows; or
/// - enough of the others answer to make a quorum with this one. A peer URL that accepts a
///   connection counts, unless its response shows that this member is none of its cluster.
///
/// A copy of a data dir at another place is not that member, so the flag works on it.
struct ForcedStart {
    private let configuration: ServerConfiguration
    private let storage = PosixStorage()

    init(_ configuration: ServerConfiguration) { self.configuration = configuration }

    private var notePath: String { "\(configuration.dataDirectory)/member/FORCED" }
    private var ownURLs: [String] { configuration.advertisedPeerURLs.map(\.description) }
    /// The content of the note.
    private var place: [UInt8] {
        Array((ownURLs + [configuration.dataDirectory, ""]).joined(separator: "\n").utf8)
    }

    private func isNoted() throws(StorageError) -> Bool {
        guard try storage.kind(of: notePath) != nil else { return false }
        return try storage.open(notePath, for: .reading).readAll() == place
    }

    /// Logs why the flag has no effect. Blocks.
    func takesEffect(in directory: DataDirectory<PosixStorage>, asking client: PeerClient)
        throws(StartError) -> Bool
    {
        guard configuration.forcesNewCluster else { return false }
        guard let objection = try objection(members(in: directory), client) else { return true }
        Logger(label: "etcdmain").error(
            """
            --force-new-cluster has no effect: \(objection). Remove the flag. To drop the other \
            members anyway, stop them, remove \(notePath), and start again
            """)
        // This start may be refused, and its retry may find the others down.
        try? remember()
        return false
    }

    /// Notes for the next start whether this one had the flag.
    func remember() throws(StorageError) {
        if configuration.forcesNewCluster {
            guard (try? isNoted()) != true else { return }
            let file = try storage.open(notePath, for: .replacing)
            try file.write(place, at: 0)
            try file.sync()
        } else {
            guard try storage.kind(of: notePath) != nil else { return }
            try storage.remove(notePath)
        }
        try storage.syncDirectory(parentPath(of: notePath))
    }

    /// Returns nil if the files do not show them.
    private func members(in directory: DataDirectory<PosixStorage>) throws(StartError)
        -> KnownMembers?
    {
        if let members = try StartMemory(configuration).previewMembers() { return members }
        do {
            let members = try KnownMembers(beforeDamageIn: directory, configuration.recoveryOptions)
            // The lost entries may have added some.
            return members.peers.isEmpty ? nil : members
        } catch {
            guard error.isMemoryShortage || error.mayPass else { return nil }
            throw StartError(error)
        }
    }

    private func objection(_ preview: KnownMembers?, _ client: PeerClient) throws(StartError)
        -> String?
    {
        guard preview?.peers.isEmpty != true else { return nil }
        do throws(StorageError) {
            if try isNoted() { return "the previous start also used it" }
        } catch {
            throw StartError("etcdmain", "\(error)")
        }
        let own = preview?.membership.listed.first { $0.id == preview?.identity.memberID }
        guard let preview, let own, own.peerURLs.contains(where: ownURLs.contains) else {
            return nil
        }
        let voters = preview.membership.members.filter { $0.id != preview.identity.memberID }
        NameWait().lookUp(voters.peerHosts)
        let inquiries = voters.compactMap(Peer.init).map { peer in
            (
                listing: client.fetchMembers(from: peer.urls, timeout: .seconds(3)),
                probes: peer.urls.map { client.probe($0, timeout: .seconds(3)) }
            )
        }
        var (answering, listening) = (0, 0)
        for inquiry in inquiries {
            if let listing = try? inquiry.listing.wait() {
                let isListed = listing.members.contains { $0.id == preview.identity.memberID }
                if isListed, listing.cluster == preview.identity.clusterID { answering += 1 }
            } else if inquiry.probes.contains(where: { (try? $0.result.wait()) == .listening }) {
                listening += 1
            }
        }
        let running = answering + listening
        let ownVote = preview.membership[own.id] == nil ? 0 : 1
        guard running > 0, 2 * (running + ownVote) > voters.count + ownVote else { return nil }
        let count = "\(running) of the \(voters.count) other members"
        guard listening > 0 else { return "the cluster has a quorum, as \(count) answer" }
        return "the cluster may have a quorum, as the peer URLs of \(count) accept connections. "
            + "If other programs listen there, use kvctl recover --lost"
    }
}

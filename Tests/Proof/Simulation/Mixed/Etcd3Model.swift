import Cluster
import EtcdFiles
import MemberDriver
import MemberEngine
import Platform
import Raft
import RaftModel
import StateMachine
import StorageIO
import V3Model

/// An etcd 3 as a kvd sees it. It has kvd's engine inside, with a disk that never fails. It speaks
/// etcd's dialect, ends at what ends an etcd, repairs no member, and sends databases.
///
/// Source: `docs/reference/peer-protocol.md`, the section on etcd 3.
final class Etcd3Model {
    let engine: Engine
    private unowned let site: MixedSite
    private var dialect = Etcd3Dialect(refusalPause: 0)
    private var effects = Effects()
    private var writeCount: UInt32 = 0

    init(_ member: Member, _ entries: [Entry], _ site: MixedSite) {
        self.site = site
        let saved = HardState(term: Bootstrap.term, vote: .none, commit: UInt64(entries.count))
        engine = Engine(
            configuration: site.configuration(of: member),
            restored: Raft.RestoredState(hardState: saved, entries: entries),
            monotonic: site.clocks.monotonic, wall: site.clocks.wall)
        if let release = EtcdRelease(MixedSite.version) {
            engine.shareLog(with: release, highest: release)
        }
        engine.setAllMembersAreKvd(true)
        site.schedule(after: 0) { [self] in tick() }
    }

    private func tick() {
        turn { engine.tick() }
        site.schedule(after: 100 * Simulation.millisecond) { [self] in tick() }
    }

    func propose(_ command: V3Command) {
        writeCount += 1
        let ticket = Ticket(connection: 1, request: writeCount)
        turn { engine.propose(Proposal(.v3(V3Entry(command, by: Caller()))), ticket: ticket) }
    }

    func receive(_ message: Message) {
        let isFatal =
            switch message.kind {
            case .readIndex: message.entries.count != 1 || message.term != 0
            case .propose: message.term != 0
            case .heartbeat: message.term >= engine.term && message.commit > engine.lastLogIndex
            default: false
            }
        site.require(!isFatal, "no etcd is ended", "\(engine.memberID) gets \(message.summary)")
        var message = message
        if message.kind == .readIndex {
            message.entries = message.entries.map { Entry(data: $0.data.suffix(8)) }
        }
        guard let plain = Etcd3Dialect.incoming(message, term: engine.term) else { return }
        turn { engine.receive([plain]) }
    }

    private func turn(after event: () -> Void) {
        engine.advance(monotonic: site.clocks.monotonic, wall: site.clocks.wall)
        event()
        repeat {
            engine.pump(into: &effects)
            if let batch = effects.persist.last { engine.persisted(through: batch.sequence) }
            if let image = effects.snapshot {
                engine.snapshotSaved(index: image.index, stateBytes: 1)
            }
            for message in effects.messages {
                dialect.outgoing(message, now: site.now).map(site.send)
            }
            for wanted in effects.entriesWanted {
                engine.entriesUnavailable(wanted, isDamaged: false)
            }
            for wanted in effects.snapshotsWanted {
                site.schedule(after: Simulation.millisecond) { [self] in
                    sendSnapshot(to: wanted.member)
                }
            }
        } while !effects.persist.isEmpty || effects.hasEntriesToApply
        site.check(engine.state)
    }

    // MARK: Databases

    /// The file of `etcdctl snapshot save`.
    var database: [UInt8] {
        let (view, index) = (
            engine.state.v3.view, max(engine.appliedIndex, engine.state.importedIndex)
        )
        var (stream, bytes) = (
            DatabaseStream(keys: view.keys, users: view.users, index: index), [UInt8]()
        )
        while let piece = stream.next(bytesMin: 1 << 20) { bytes += piece }
        return bytes
    }

    private func sendSnapshot(to member: MemberID) {
        let image = engine.state.image()
        var succeeded = false
        if !site.isCut(engine.memberID, member),
            var message = engine.snapshotMessage(image.metadata, to: member)
        {
            message.snapshot?.data = EtcdSnapshot.encodeStore(image)
            let install = site.etcd(member)?.install ?? site.kvd?.install
            succeeded = (try? install?(database, message)) != nil
        }
        engine.reportSnapshot(member, succeeded: succeeded)
    }

    func install(_ database: [UInt8], of message: Message) throws {
        guard let snapshot = message.snapshot else { return }
        let storage = SimulatedStorage(seed: 1)
        storage.replaceContents(of: "/db", with: database)
        var image = try snapshot.data.withUnsafeBytes {
            try EtcdSnapshot.decodeStore($0, snapshot.metadata)
        }
        image.v3 = try DatabaseContents("/db", storage: storage).view(after: image.index)
        turn {
            _ = engine.receive(
                ReceivedSnapshot(metadata: snapshot.metadata, image: image, stateBytes: 1),
                with: message)
        }
    }
}

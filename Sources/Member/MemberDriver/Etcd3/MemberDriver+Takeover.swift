import Cluster
import Logging
import MemberEngine
import Raft
import RaftModel
import StateMachine
import Storage
import StorageIO

/// The time between etcd 3's last start on a data dir and the first v3 write of kvd.
struct EtcdTakeover {
    /// The name that the database gets at the end.
    let newName: EtcdDatabaseName
    /// When to ask the members for their versions, on the monotonic clock.
    var nextInquiryAt: Int64 = 0
    /// A follower can get entries before it has applied the cluster's version.
    var hasLogGrown = false

    /// Returns nil unless the database has etcd's name.
    init?(_ names: [EtcdDatabaseName], isV3On: Bool) {
        guard names.contains(.current) else { return nil }
        // An etcd that is started here by mistake makes a new file, which must not replace the old.
        newName = isV3On && names == [.current] ? .imported : .unused
    }
}

extension MemberDriver {
    /// Whether etcd's database still has etcd's name.
    package var isTakingOver: Bool { takeover != nil }

    /// Renames the database before the v3 state can leave it behind. Blocks for a few syncs, once
    /// in the life of a data dir, because neither the log nor an answer may come first.
    func continueTakeover(before batches: [Raft.PersistBatch]) {
        for doubt in engine.state.etcdReplay.takeDoubts() { log.warning("\(doubt)") }
        if batches.contains(where: { !$0.entries.isEmpty || $0.snapshot != nil }) {
            takeover?.hasLogGrown = true
        }
        let isLeftBehind =
            switch engine.state.logMode {
            case .own where !engine.state.usesV3:
                batches.contains { $0.entries.contains { LogCommand($0.data).isV3Switch } }
            case .own, .shared: true
            case .awaitingPeers: takeover?.hasLogGrown == true
            case .imported: false
            }
        guard isLeftBehind, let name = takeover.take()?.newName else { return }
        do throws(StorageError) {
            let path = try files.directory.renameEtcdDatabase(.current, to: name)
            // The server reports a failure when it tries again.
            try? DatabasePlaceholder.create(in: files.directory)
            log.notice("etcd's database gets no further writes, and is now \(path)")
        } catch {
            log.warning(
                """
                \(error). Rename etcd's database to \(name.rawValue), without replacing a file: a \
                restore from it would lack all later writes
                """)
        }
    }

    /// Members that were silent at the start can turn out to be etcds with which this member
    /// shares no log. It would never hear of their writes, so it stops.
    func lookForEtcd3() {
        let now = io.clocks.monotonic
        guard engine.leader == .none, let due = takeover?.nextInquiryAt, now >= due else { return }
        takeover?.nextInquiryAt = now + 1_000_000_000
        let voters = engine.membership.members
        io.askVersions(of: voters.filter { $0.id != ownID }) { [weak self] versions in
            guard let self else { return }
            let etcdCount = versions.values.compactMap { $0?.server }.count { [engine] in
                ClusterVersion.isOfEtcd3($0)
                    && !(engine.state.logMode.admitsEtcds && EtcdRelease($0) != nil)
            }
            guard etcdCount > voters.count / 2, engine.leader == .none else { return }
            log.critical("\(StopReason.majorityRunsEtcd3)")
            stopSoon(for: .majorityRunsEtcd3)
        }
    }
}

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

    /// Returns nil unless the database has etcd's name.
    init?(_ names: [EtcdDatabaseName], isV3On: Bool) {
        guard names.contains(.current) else { return nil }
        // An etcd that is started here by mistake makes a new file, which must not replace the old.
        newName = isV3On && names == [.current] ? .imported : .unused
    }
}

extension MemberDriver {
    /// Renames the database before the v3 state can leave it behind. Blocks for one sync, once in
    /// the life of a data dir, because neither the log nor an answer may come first.
    func continueTakeover(before batches: [Raft.PersistBatch]) {
        let v3 = engine.state.v3
        let isLeftBehind =
            v3.isOn
            ? !v3.awaitsAdoption
            : batches.contains { $0.entries.contains { V3Switch.id(in: $0.data) != nil } }
        guard isLeftBehind, let name = takeover.take()?.newName else { return }
        let path = name.path(in: files.directory.snapPath)
        do throws(StorageError) {
            try files.directory.renameEtcdDatabase(.current, to: name)
            log.notice("etcd's database gets no further writes, and is now \(path)")
        } catch {
            log.warning(
                """
                \(error). Rename etcd's database to \(path): a restore from it would lack all \
                later writes
                """)
        }
    }
}

import Cluster
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO

extension StartingPoint {
    /// Adds the v3 data of an etcd 3 and the committed entries to `state`. Changes no file, so a
    /// dir whose data exceed the memory limit stays as it is.
    ///
    /// - Parameter appliesAll: whether no committed entry is left to the engine.
    func replay(
        _ directory: DataDirectory<IO>, _ options: Recovery<IO>.Options, appliesAll: Bool,
        importsEtcdData: Bool = true
    ) throws(RecoveryError) -> (replay: StreamedReplay, isImport: Bool) {
        let member = verified.log.metadata.memberID
        let replay = StreamedReplay(
            ReplayedLog(after: snapshot, state, member: member, within: options.memory), state,
            monotonic: options.monotonic, wall: options.unixSeconds &* 1_000_000_000,
            within: options.memory, options.logger)
        var isImport = false
        if importsEtcdData {
            isImport = try EtcdImport.run(
                into: state, isSnapshotOwn: hasOwnSnapshot, directory, within: options.memory,
                options.logger)
            try SharedLogFile(in: directory.memberPath, storage: directory.storage)
                .recall(into: state, given: options.etcdRelease)
        }
        let tail = appliesAll || isImport ? KeptTail(entryCount: 0) : options.keptTail
        try replay.run(verified.log, keeping: tail, storage: directory.storage)
        // The engine applies the kept entries, and an import is saved at once.
        let laterBytes = replay.keptBytes + (isImport ? state.v3.view.savingBytes : 0)
        if verified.log.lastIndex > 0 {
            do { try options.memory.require(laterBytes) } catch { throw .memoryShortage }
        }
        return (replay, isImport)
    }
}

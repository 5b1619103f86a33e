/// A member's state in files: connects `StateMachine` with `Storage`.
///
///     data dir ─▶ Recovery                      a member's start: snapshot, log, vote
///     data dir ─▶ StartPreview                  the same without a write or a lock, for --check
///     a wrong path ─▶ LogSearch                 the member's files nearby
///     snapshots, log ─▶ StartingPoint           what both go on from
///     data above the memory limit ─▶ MemoryNeed how much they need
///     files copied into it ─▶ MixedFiles        one history, or a refusal; `RunNote` shows a copy
///     segments ─▶ StreamedReplay ─▶ state       its committed entries, without holding them
///     records ─▶ CommittedLog                   the same in one pass, for Salvage and the tools
///     damaged data dir ─▶ Salvage               a log that a member can rejoin with
///     etcd 3's database ─▶ EtcdImport           its v3 data, unless the cluster has left them
///     etcd 3's dir ◀─ EtcdHandBack              if its cluster still runs etcd
///     snapshot file ─▶ LoadedSnapshot           kvd's or etcd's, completely checked
///     kvd's snapshot ─▶ StateLoad               its state, decoded on all processors
///     StateImage ─▶ SnapshotSave ─▶ file        a member's own snapshot, in the background
///     StateImage ─▶ SnapshotStream ─▶ bytes     for a socket, or a file of any name
///     applied index ◀─▶ AppliedIndexFile        reveals a log that has lost its end
///     EtcdMode.Record ◀─▶ ModeFile              which etcd the member stands in for
///
/// The server, `kvd-dump` and the simulator share these. All of them work on any `FileStorage`.
package enum StateRecovery {}

/// Reads and writes the files in which etcd keeps its state. `Storage` reads etcd's log.
///
///     .snap file of etcd 2.x ◀─▶ EtcdSnapshot ◀─▶ StateImage
///     the store's JSON in a message of an etcd 2.3 ◀─▶ EtcdSnapshot ◀─▶ StateImage
///     member/snap/db of etcd 3 ─▶ BoltFile ─▶ EtcdDatabase      has it v3 data, members, auth?
///     that file, or a snapshot of etcd 3 ─▶ BoltFile ─▶ DatabaseContents     keys, leases, users
///     keys, leases, users ─▶ DatabaseStream ─▶ BoltWriter ─▶ a snapshot of etcd 3
///
/// The readers accept any bytes: they throw on damage, and never trap.
package enum EtcdFiles {}

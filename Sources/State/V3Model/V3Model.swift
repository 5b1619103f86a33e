/// The messages of etcd's v3 API, its log entries and its errors.
///
/// Messages and fields have the names and numbers of etcd's schemas. A message lists its fields
/// once, in `describe`, and everything else follows from that list:
///
///     describe ─▶ FieldCoder ─┬─ encodedSize, encode(to:)     for gRPC and the log
///                             ├─ decode
///                             └─ MessageSchema                for the JSON gateway
///
/// A `KeyValue` is kept as its encoding, so the store and its answers share one copy.
package enum V3Model {}

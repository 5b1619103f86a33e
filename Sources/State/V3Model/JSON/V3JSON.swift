/// Translates the messages of the v3 API between protobuf and JSON, as etcd's gateway does. The
/// server's gateway and `KVClient` both use it.
///
///     JSON ──▶ JSONToWire ──▶ protobuf ──▶ WireToJSON ──▶ JSON
///                  ▲                            ▲
///                  └──────── JSONSchema ────────┘
///
///     field          written as                  also read
///     name           as in etcd's schema         camelCase; unknown names are skipped
///     64-bit number  "12"                        12, 12.0, 1.2e1
///     bytes          base64                      the URL alphabet, no padding, line breaks
///     enumeration    "DESCEND"                   2
///     zero, empty    left out, but in a oneof    null
///
/// Neither direction builds a message or a tree.
package enum V3JSON {}

internal import RouteServer

/// etcd's v2 HTTP API. `V2Routes` mounts it at the root of the `RouteServer`, which has the
/// connections of both versions of HTTP.
///
/// The way of a request:
///
///                                 V2Connection
///                                      │
///                                      ▼
///                  ClientServer.handle: RequestTarget ─▶ RouteTable ─▶ KeysRequest, or others
///                                      │
///             ┌──────────────┬─────────┴─────────┬──────────────────┐
///             ▼              ▼                   ▼                  ▼
///         Tree.node     Store.watch       Engine.propose     Engine.readLinearizably
///             │              │ events            │ Outcome          │ .readable
///             ▼              ▼                   ▼                  ▼
///       ListingWriter   SharedEvent        ByteWriter+Event     like a plain read
///             └──────────────┴───────┬───────────┴──────────────────┘
///                                    ▼
///                             ClientConnection
///
/// ## Threads
///
/// Each event loop that serves clients has a `ClientServer`, and all of them share a `SharedState`.
/// `ClientPort` lists the rules that keep the order right between threads. This API adds two:
///
/// - If rights are withdrawn while the engine registers a watch, the client thread refuses the
///   watch before it sends the first event.
/// - If a watch has ended when the reply to its registration arrives, it is cancelled again.
///
/// ## Memory
///
/// A small request copies only the key and the answer. Parameters are views of the request's bytes,
/// a value goes from the socket's buffer into the log entry, and answers are written into memory
/// that is used again (`ByteWriter`). Backups and large listings are made while they are sent
/// (`BodyTransfer`).
///
/// To serve another path, add a line to `RouteTable` and a case to `Endpoint`. An API with many
/// paths of its own is a `MountedAPI`.
package enum V2API {}

/// `V2Store` has a type of the same name.
typealias Answer = RouteServer.Answer

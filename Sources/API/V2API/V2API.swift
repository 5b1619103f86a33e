/// The client port: etcd's v2 HTTP API over one member's `Engine` and store.
///
/// The way of a request:
///
///     bytes ─▶ RequestReader ── usual request ──┐
///                    │ others                   │
///                    ▼                          │
///              RequestDecoder ─▶ RequestIntake  │     parts become a bounded ClientRequest
///                                      │        │
///                                      ▼        ▼
///                                    RequestOrder     when it may start, when its answer may leave
///                                      │ start
///                                      ▼
///                  ClientServer.handle: RequestTarget ─▶ RouteTable ─▶ KeysRequest, or a page
///                                      │
///             ┌──────────────┬─────────┴─────────┬──────────────────┐
///             ▼              ▼                   ▼                  ▼
///         Tree.node     Store.watch       Engine.propose     Engine.readLinearizably
///             │              │ events            │ Outcome          │ .readable
///             ▼              ▼                   ▼                  ▼
///       ListingWriter   SharedEvent        ByteWriter+Event     like a plain read
///             └──────────────┴───────┬───────────┴──────────────────┘
///                                    ▼
///     bytes ◀─ one write a batch ◀─ AnswerEncoder
///
/// Only `ConnectionHandler` and its socket use a channel. All parts between reader and encoder
/// are tested without one. A `Ticket` names a request by its thread, connection and number. It also
/// names the request's watch, so the engine and the store need no reference to a connection.
///
/// ## Threads
///
/// One event loop runs the engine. It also serves the clients, unless there are client threads,
/// each with an event loop and a `ClientServer`. The same code does both, as it uses the engine
/// through `EngineAccess`:
///
///     client threads   parse, check rights, read, encode        plain reads end here
///          │  ▲
///          │  └──────── ClientDelivery: answers, events       one batch for each thread and turn
///          └──────────▶ EngineRequest: writes, watches, …     one batch for each turn of a thread
///                       ClientPort, on the engine's event loop
///
/// These rules keep the order right:
///
/// - `ClientPort.deliver` publishes the new state before it sends answers. A client thread takes up
///   the newest state before each request. So a client sees its own writes on all connections to
///   this member.
/// - The engine's thread registers watches, and no other thread changes the store. The reply to a
///   watch and its events travel in the same mailbox, so no event is lost, repeated or out of
///   order.
/// - If a connection closes while the engine has its request, the answer finds no connection with
///   its ticket and is dropped. A watch is cancelled by a request that follows its registration.
/// - If rights are withdrawn while the engine registers a watch, the client thread refuses the
///   watch before it sends the first event.
/// - At a stop, client threads stop first. The engine then refuses late requests, and the event
///   loops end after all answers were sent (`ClientPort.finish`).
///
/// ## Memory
///
/// A small request copies only the key and the answer. Parameters are views of the request's bytes,
/// a value goes from the socket's buffer into the log entry, and answers are written into memory
/// that is used again (`ByteWriter`). Backups and large listings are made while they are sent
/// (`BodyTransfer`).
///
/// To serve another path, add a line to `RouteTable` and a case to `Endpoint`.
package enum V2API {}

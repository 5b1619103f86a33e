// Serves the routes of the client port, over HTTP/1 and HTTP/2. It knows no API: one `RootAPI` and
// one `MountedAPI` answer the requests.
//
//     HTTP/1 ─▶ RequestReader ── usual request ──┐
//                     │ others                   │
//                     ▼                          │
//               RequestDecoder ─▶ RequestIntake  │    parts become a bounded ClientRequest
//     HTTP/2 ─▶ HTTPStream ──────────▶ │         │
//                                      ▼         ▼
//                                    RequestOrder     when it may start, when its answer may leave
//                                      │ WebPageGuard
//                            ┌─────────┴─────────┐
//                            ▼                   ▼
//                      MountedRoutes      ConnectionRoutes
//                            └─────────┬─────────┘
//                                      ▼
//     bytes or frames ◀────────── AnswerEncoder
//
// A `ClientConnection` joins these parts. Each stream of HTTP/2 has one of its own, so both
// protocols have the same checks, limits and back pressure.

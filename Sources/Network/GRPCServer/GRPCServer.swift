// HTTP/2 and gRPC, for the client port. It knows no service and no message. A request whose content
// type is not gRPC's goes to the `RouteServer`.
//
//     GRPCService       one for each event loop   the methods, the cap on memory
//     GRPCConnection    one for each socket       batches, turns, timers, closing
//     GRPCSession       the same, without I/O     bytes in, calls, bytes out; limits
//     HTTP2Session      libnghttp2                frames, header compression, windows
//     ServerCall        one for each call         messages in both directions, the status
//     RouteStream       one for any other stream  a request in, an answer out
//
// A service runs while its request is parsed, on the bytes that the socket gave. Its responses wait
// in their call until the batch ends, and all responses of a connection leave in one write.
//
// Large responses take turns twice: a stream yields to the other streams of its connection after
// two frames, and a connection yields to the other connections after `FairnessQuota.sliceBytesMax`.

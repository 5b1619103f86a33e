/// A blocking HTTP/1.1 client for the tests, and for the requests before a benchmark's load.
///
///     HTTPConnection ─▶ HTTPResponse     requests, heads, bodies and chunks
///       └─ SocketStream                  lines and bytes, each by a deadline
///
/// It sends any bytes that it is given, and returns a response as it was sent. It does not retry,
/// reconnect or follow redirects, so a test sees what the server did.
///
/// Its parser is its own: it is strict, and keeps the spelling of each header, so that it checks
/// kvd's responses independently of NIO.
package enum BlockingHTTP {}

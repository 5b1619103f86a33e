internal import CNghttp2
internal import Glibc

/// The options of libnghttp2, from its release 1.43 on.
///
/// Its own limits end a whole connection, with its watches, for things that clients do in good
/// faith. `GRPCSession` bounds the same work and memory for each stream.
enum HTTP2Options {
    private typealias SetRate = @convention(c) (OpaquePointer?, UInt64, UInt64) -> Void
    private typealias SetSize = @convention(c) (OpaquePointer?, Int) -> Void

    // The library at run time may be older or newer than the headers, so these are found by name.
    private static let setResetRate = find(
        "nghttp2_option_set_stream_reset_rate_limit", SetRate.self)
    private static let setGlitchRate = find("nghttp2_option_set_glitch_rate_limit", SetRate.self)
    private static let setQueueSize = find(
        "nghttp2_option_set_max_outbound_queue_size", SetSize.self)
    private static let setContinuations = find("nghttp2_option_set_max_continuations", SetSize.self)

    static func set(in options: OpaquePointer?) {
        nghttp2_option_set_no_auto_window_update(options, 1)
        nghttp2_option_set_no_closed_streams(options, 1)
        // `FieldSyntax` and `RouteStream` check the requests.
        nghttp2_option_set_no_http_messaging(options, 1)
        // This is Go's limit.
        nghttp2_option_set_max_settings(options, 100)
        // The library's own limit starts calls that its GOAWAY then declares as never started, and
        // clients repeat those. `GRPCSession` has a limit without that fault.
        setResetRate?(options, 1 << 40, 1 << 30)
        // From 1.67 on, the library counts the frames that it ignores. Those are the rest of each
        // refused request, and cost no more than their bytes.
        setGlitchRate?(options, 1 << 40, 1 << 30)
        // A client may cut its headers into frames of any size, and the library takes only nine.
        setContinuations?(options, 1024)
        // The responses to one batch of writes can be any number. Reading pauses while they wait.
        setQueueSize?(options, .max)
    }

    private static func find<Function>(_ name: String, _ type: Function.Type) -> Function? {
        dlsym(nil, name).map { unsafeBitCast($0, to: type) }
    }
}

internal import CNghttp2

/// The server's side of one HTTP/2 connection in libnghttp2. It reports to a `GRPCSession`, from
/// within `receive` and `nextOutput`. Those two must not be called from such a report.
struct HTTP2Session {
    /// HTTP/2's error codes.
    enum Reason: UInt32 {
        case noError = 0
        case protocolError = 1
        case internalError = 2
        case refusedStream = 7
        case enhanceYourCalm = 11
    }

    /// What a client may send on one stream before the service has read it.
    private static var streamWindow: UInt32 { 1 << 20 }
    private static var connectionWindow: Int32 { 8 << 20 }

    private let pointer: OpaquePointer

    /// Returns nil without memory. `owner` must call `free` before it ends.
    init?(owner: GRPCSession, _ settings: GRPCSettings, headerBytesMax: Int) {
        var (session, options): (OpaquePointer?, OpaquePointer?)
        guard let callbacks = Self.callbacks, nghttp2_option_new(&options) == 0 else { return nil }
        defer { nghttp2_option_del(options) }
        HTTP2Options.set(in: options)
        let context = Unmanaged.passUnretained(owner).toOpaque()
        guard nghttp2_session_server_new2(&session, callbacks, context, options) == 0, let session
        else { return nil }
        pointer = session
        let values = [
            (NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, Self.streamWindow),
            (NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, UInt32(clamping: headerBytesMax)),
            (
                NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
                min(settings.streamsMax ?? .max, 1 << 31 - 1)
            ),
        ]
        let entries = values.map {
            nghttp2_settings_entry(settings_id: Int32($0.rawValue), value: $1)
        }
        nghttp2_submit_settings(session, 0, entries, entries.count)
        nghttp2_session_set_local_window_size(session, 0, 0, Self.connectionWindow)
    }

    func free() { nghttp2_session_del(pointer) }

    // MARK: - Bytes

    /// Returns the reason if the connection is broken beyond a GOAWAY.
    func receive(_ bytes: UnsafeRawBufferPointer) -> String? {
        let result = nghttp2_session_mem_recv(pointer, bytes.octets, bytes.count)
        return result >= 0 ? nil : String(cString: nghttp2_strerror(Int32(result)))
    }

    /// Returns the next frame, which is valid until the next call. It is empty if there is none,
    /// and nil if the connection is broken.
    func nextOutput() -> UnsafeRawBufferPointer? {
        var start: UnsafePointer<UInt8>?
        let count = nghttp2_session_mem_send(pointer, &start)
        return count < 0 ? nil : UnsafeRawBufferPointer(start: start, count: count)
    }

    /// Whether a GOAWAY has passed, and no stream or frame is left.
    var isOver: Bool {
        nghttp2_session_want_read(pointer) == 0 && nghttp2_session_want_write(pointer) == 0
    }

    /// The frames other than DATA that wait for `nextOutput`.
    var queuedFramesCount: Int { nghttp2_session_get_outbound_queue_size(pointer) }

    // MARK: - Streams

    /// The owner must keep `call` until its stream has closed.
    func attach(_ call: ServerCall) {
        nghttp2_session_set_stream_user_data(
            pointer, call.id, Unmanaged.passUnretained(call).toOpaque())
    }

    /// Sends the response's headers. Its messages are then pulled from the stream's call.
    func beginResponse(_ id: Int32) {
        var provider = nghttp2_data_provider(source: .init(), read_callback: Self.readData)
        nghttp2_submit_response(pointer, id, Self.successFields, 2, &provider)
    }

    /// Sends the headers of a route's response. Its body is then pulled from the `RouteStream`.
    ///
    /// - Parameter lines: the header lines of HTTP/1, each with its end.
    func beginResponse(_ id: Int32, status: Int, lines: UnsafeRawBufferPointer) {
        var status = String(status)
        status.withUTF8 { status in
            var fields = [Self.field(":status", status)]
            for line in lines.assumingMemoryBound(to: UInt8.self).split(separator: 0x0A) {
                guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { continue }
                let name = UnsafeBufferPointer(rebasing: line[..<colon])
                var field = Self.field("", .init(rebasing: line[colon...].dropFirst(2).dropLast()))
                // The library copies such a name, in lower case.
                (field.name, field.namelen) = (.init(mutating: name.baseAddress), name.count)
                field.flags = 0
                fields.append(field)
            }
            var provider = nghttp2_data_provider(source: .init(), read_callback: Self.readData)
            nghttp2_submit_response(pointer, id, fields, fields.count, &provider)
        }
    }

    func sendContinue(_ id: Int32) {
        nghttp2_submit_headers(pointer, 0, id, nil, [Self.field(":status", "100")], 1, nil)
    }

    /// Sends a response that has only a status.
    func respond(_ id: Int32, httpStatus: StaticString = "200", _ status: CallStatus) {
        Self.withFields(of: status) { trailers in
            let fields = [Self.field(":status", httpStatus), Self.successFields[1]] + trailers
            nghttp2_submit_response(pointer, id, fields, fields.count, nil)
        }
    }

    func sendTrailers(_ id: Int32, _ status: CallStatus) {
        guard status.code != 0 else {
            nghttp2_submit_trailer(pointer, id, Self.successFields + 2, 1)
            return
        }
        Self.withFields(of: status) { nghttp2_submit_trailer(pointer, id, $0, $0.count) }
    }

    func resume(_ id: Int32) { nghttp2_session_resume_data(pointer, id) }

    func reset(_ id: Int32, _ reason: Reason) {
        nghttp2_submit_rst_stream(pointer, 0, id, reason.rawValue)
    }

    /// Lets the client send `count` further bytes on the stream.
    func credit(_ id: Int32, _ count: Int) { nghttp2_session_consume_stream(pointer, id, count) }

    // MARK: - The connection

    func ping() { nghttp2_submit_ping(pointer, 0, nil) }

    /// Declares that no stream after the present ones is served.
    func goAway(_ reason: Reason, _ text: String) {
        let last = nghttp2_session_get_last_proc_stream_id(pointer)
        nghttp2_submit_goaway(pointer, 0, last, reason.rawValue, text, text.utf8.count)
    }

    // MARK: - Header fields

    /// Two headers and the trailer of a call that succeeds. Never changed.
    nonisolated(unsafe) private static let successFields: UnsafePointer<nghttp2_nv> = {
        let fields = UnsafeMutablePointer<nghttp2_nv>.allocate(capacity: 3)
        fields.initialize(to: field(":status", "200"))
        (fields + 1).initialize(to: field("content-type", "application/grpc"))
        (fields + 2).initialize(to: field("grpc-status", "0"))
        return UnsafePointer(fields)
    }()

    private static func field(_ name: StaticString, _ value: StaticString) -> nghttp2_nv {
        var field = field(
            name, UnsafeBufferPointer(start: value.utf8Start, count: value.utf8CodeUnitCount))
        field.flags |= UInt8(NGHTTP2_NV_FLAG_NO_COPY_VALUE.rawValue)
        return field
    }

    private static func field(_ name: StaticString, _ value: UnsafeBufferPointer<UInt8>)
        -> nghttp2_nv
    {
        nghttp2_nv(
            name: UnsafeMutablePointer(mutating: name.utf8Start),
            value: UnsafeMutablePointer(mutating: value.baseAddress),
            namelen: name.utf8CodeUnitCount, valuelen: value.count,
            flags: UInt8(NGHTTP2_NV_FLAG_NO_COPY_NAME.rawValue))
    }

    private static func withFields(of status: CallStatus, _ body: ([nghttp2_nv]) -> Void) {
        Array(String(status.code).utf8).withUnsafeBufferPointer { code in
            status.encodedMessage.withUnsafeBufferPointer { message in
                body([field("grpc-status", code), field("grpc-message", message)])
            }
        }
    }
}

// MARK: - Callbacks

extension HTTP2Session {
    /// The library copies them into each session. Never changed.
    nonisolated(unsafe) private static let callbacks: OpaquePointer? = {
        var table: OpaquePointer?
        guard nghttp2_session_callbacks_new(&table) == 0 else { return nil }
        setHeaderCallbacks(in: table)
        setInputCallbacks(in: table)
        setOutputCallbacks(in: table)
        return table
    }()

    private static func setHeaderCallbacks(in table: OpaquePointer?) {
        nghttp2_session_callbacks_set_on_begin_headers_callback(table) { _, frame, context in
            if let frame, frame.isRequest { owner(context)?.headersBegan() }
            return 0
        }
        nghttp2_session_callbacks_set_on_header_callback(table) {
            _, frame, name, nameCount, value, valueCount, _, context in
            guard let frame, let owner = owner(context) else { return 0 }
            let fits = owner.receiveField(
                name: UnsafeRawBufferPointer(start: name, count: nameCount),
                value: UnsafeRawBufferPointer(start: value, count: valueCount),
                stream: frame.pointee.hd.stream_id, isOfRequest: frame.isRequest)
            return fits ? 0 : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE.rawValue
        }
    }

    private static func setInputCallbacks(in table: OpaquePointer?) {
        nghttp2_session_callbacks_set_on_frame_recv_callback(table) { session, frame, context in
            guard let frame, let owner = owner(context) else { return 0 }
            let head = frame.pointee.hd
            if frame.isRequest { owner.headersEnded(stream: head.stream_id) }
            if head.endsStream {
                if let call = call(session, head.stream_id) {
                    call.endInput()
                } else {
                    owner.routeStreams[head.stream_id]?.endInput()
                }
            }
            if head.has(NGHTTP2_PING), !head.has(NGHTTP2_FLAG_ACK) { owner.receivePing() }
            return 0
        }
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(table) {
            session, _, id, bytes, count, context in
            // A stream that waits must not use up the window of the others.
            nghttp2_session_consume_connection(session, count)
            let bytes = UnsafeRawBufferPointer(start: bytes, count: count)
            if let call = call(session, id) {
                call.receive(bytes)
            } else {
                owner(context)?.routeStreams[id]?.receive(bytes)
            }
            return 0
        }
        nghttp2_session_callbacks_set_on_invalid_frame_recv_callback(table) {
            _, frame, code, context in
            // Go's clients name a stream of their own when they close, which harms nothing.
            guard frame?.pointee.hd.has(NGHTTP2_GOAWAY) != true else { return 0 }
            let reason = String(cString: nghttp2_strerror(code))
            owner(context)?.events.refused("a frame: \(reason)", "")
            return 0
        }
    }

    private static func setOutputCallbacks(in table: OpaquePointer?) {
        nghttp2_session_callbacks_set_on_frame_send_callback(table) { session, frame, context in
            if let reason = frame?.reasonForClosing {
                owner(context)?.events.refused("a connection: \(reason)", "")
            }
            guard let head = frame?.pointee.hd, head.isOfMessage else { return 0 }
            owner(context)?.responseWasSent()
            // The stream would stay open for as long as the client keeps its side open.
            if head.endsStream,
                nghttp2_session_get_stream_remote_close(session, head.stream_id) == 0
            {
                nghttp2_submit_rst_stream(session, 0, head.stream_id, Reason.noError.rawValue)
            }
            return 0
        }
        nghttp2_session_callbacks_set_on_stream_close_callback(table) { session, id, _, context in
            if let call = call(session, id) {
                owner(context)?.streamClosed(of: call)
            } else {
                owner(context)?.routeStreamClosed(id)
            }
            return 0
        }
    }

    private static let readData: nghttp2_data_source_read_callback = {
        session, id, room, count, flags, _, context in
        let room = UnsafeMutableRawBufferPointer(start: room, count: count)
        let call = call(session, id)
        switch call?.pull(into: room) ?? owner(context)?.routeStreams[id]?.pull(into: room) {
        case .bytes(let count, let isLast)?:
            if isLast { flags?.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue }
            // A call ends with its trailers.
            if isLast, call != nil { flags?.pointee |= NGHTTP2_DATA_FLAG_NO_END_STREAM.rawValue }
            return count
        case .later?: return Int(NGHTTP2_ERR_DEFERRED.rawValue)
        case .broken?, nil: return Int(NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE.rawValue)
        }
    }
}

private func owner(_ context: UnsafeMutableRawPointer?) -> GRPCSession? {
    context.map { Unmanaged<GRPCSession>.fromOpaque($0).takeUnretainedValue() }
}

private func call(_ session: OpaquePointer?, _ id: Int32) -> ServerCall? {
    nghttp2_session_get_stream_user_data(session, id).map {
        Unmanaged<ServerCall>.fromOpaque($0).takeUnretainedValue()
    }
}

extension UnsafePointer<nghttp2_frame> {
    fileprivate var isRequest: Bool {
        pointee.hd.has(NGHTTP2_HEADERS) && pointee.headers.cat == NGHTTP2_HCAT_REQUEST
    }

    /// nil unless this is a GOAWAY with an error.
    fileprivate var reasonForClosing: String? {
        guard pointee.hd.has(NGHTTP2_GOAWAY), pointee.goaway.error_code != 0 else { return nil }
        let notice = pointee.goaway
        let text = UnsafeBufferPointer(start: notice.opaque_data, count: notice.opaque_data_len)
        let code = String(cString: nghttp2_http2_strerror(notice.error_code))
        // The client has said that it closes, so nothing is refused.
        guard !text.starts(with: "GOAWAY:".utf8) else { return nil }
        return text.isEmpty ? code : "\(code), \(String(decoding: text, as: UTF8.self))"
    }
}

extension nghttp2_frame_hd {
    fileprivate func has(_ kind: nghttp2_frame_type) -> Bool { type == kind.rawValue }
    fileprivate func has(_ flag: nghttp2_flag) -> Bool { UInt32(flags) & flag.rawValue != 0 }
    fileprivate var isOfMessage: Bool { has(NGHTTP2_HEADERS) || has(NGHTTP2_DATA) }
    fileprivate var endsStream: Bool { isOfMessage && has(NGHTTP2_FLAG_END_STREAM) }
}

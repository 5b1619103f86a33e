internal import CNghttp2
internal import NIOCore

/// The client's side of one HTTP/2 connection in libnghttp2, without its I/O.
///
/// The tests' `ClientSession` keeps every header and controls its windows by hand. This one is in
/// the measured path of each call, so it keeps only the status and reuses its calls.
final class LinkSession {
    /// The calls that have ended, and the streams that have new bytes. The owner empties it.
    var ready: [LoadCall] = []
    private var pointer: OpaquePointer?

    init() {
        var (callbacks, session): (OpaquePointer?, OpaquePointer?)
        guard nghttp2_session_callbacks_new(&callbacks) == 0 else { return }
        defer { nghttp2_session_callbacks_del(callbacks) }
        Self.setCallbacks(in: callbacks)
        let context = Unmanaged.passUnretained(self).toOpaque()
        guard nghttp2_session_client_new(&session, callbacks, context) == 0 else { return }
        pointer = session
        // The windows never hold the server back.
        var window = nghttp2_settings_entry(
            settings_id: Int32(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE.rawValue), value: 1 << 30)
        nghttp2_submit_settings(session, 0, &window, 1)
        nghttp2_session_set_local_window_size(session, 0, 0, 1 << 30)
    }

    deinit { nghttp2_session_del(pointer) }

    /// Returns false if the connection takes no more calls. The owner keeps `call`.
    func start(_ call: LoadCall, _ headers: CallHeaders) -> Bool {
        guard pointer != nil else { return false }
        let context = Unmanaged.passUnretained(call).toOpaque()
        var provider = nghttp2_data_provider(
            source: .init(ptr: context), read_callback: Self.readData)
        let fields = headers.fields
        return nghttp2_submit_request(pointer, nil, fields, fields.count, &provider, context) > 0
    }

    /// Returns false if the bytes are not HTTP/2.
    func receive(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let start = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self)
        return pointer != nil && nghttp2_session_mem_recv(pointer, start, bytes.count) >= 0
    }

    func produce(into output: inout ByteBuffer) {
        var start: UnsafePointer<UInt8>?
        while pointer != nil, case let count = nghttp2_session_mem_send(pointer, &start), count > 0
        {
            output.writeBytes(UnsafeRawBufferPointer(start: start, count: count))
        }
    }

    private static func setCallbacks(in table: OpaquePointer?) {
        nghttp2_session_callbacks_set_on_header_callback(table) {
            session, frame, name, nameCount, value, valueCount, _, _ in
            let name = UnsafeBufferPointer(start: name, count: nameCount)
            guard name.first == UInt8(ascii: "g"),
                let call = loadCall(session, frame?.pointee.hd.stream_id ?? 0)
            else { return 0 }
            let text = String(
                decoding: UnsafeBufferPointer(start: value, count: valueCount), as: UTF8.self)
            if name.elementsEqual("grpc-status".utf8) { call.code = Int(text) }
            if name.elementsEqual("grpc-message".utf8) { call.message = text }
            return 0
        }
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(table) {
            session, _, id, bytes, count, context in
            guard let call = loadCall(session, id) else { return 0 }
            call.unread.writeBytes(UnsafeRawBufferPointer(start: bytes, count: count))
            if call.isStream { owner(context)?.ready.append(call) }
            return 0
        }
        nghttp2_session_callbacks_set_on_stream_close_callback(table) { session, id, _, context in
            if let call = loadCall(session, id) {
                // A reset stream has no status, and gRPC's clients report it as 13.
                if call.code == nil { (call.code, call.message) = (13, "the stream was reset") }
                owner(context)?.ready.append(call)
            }
            return 0
        }
    }

    private static let readData: nghttp2_data_source_read_callback = {
        _, _, room, capacity, flags, source, _ in
        guard let context = source?.pointee.ptr else { return 0 }
        let call = Unmanaged<LoadCall>.fromOpaque(context).takeUnretainedValue()
        let count = call.unsent.readWithUnsafeReadableBytes { bytes in
            let part = UnsafeRawBufferPointer(rebasing: bytes.prefix(capacity))
            UnsafeMutableRawBufferPointer(start: room, count: capacity).copyMemory(from: part)
            return part.count
        }
        if call.isStream { return count > 0 ? count : Int(NGHTTP2_ERR_DEFERRED.rawValue) }
        if call.unsent.readableBytes == 0 { flags?.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue }
        return count
    }
}

private func owner(_ context: UnsafeMutableRawPointer?) -> LinkSession? {
    context.map { Unmanaged<LinkSession>.fromOpaque($0).takeUnretainedValue() }
}

private func loadCall(_ session: OpaquePointer?, _ id: Int32) -> LoadCall? {
    nghttp2_session_get_stream_user_data(session, id).map {
        Unmanaged<LoadCall>.fromOpaque($0).takeUnretainedValue()
    }
}

import CNghttp2
import Glibc
import TestSupport

/// The client's side of an HTTP/2 connection in libnghttp2.
final class ClientSession {
    private(set) var goAway: GRPCClient.GoAway?
    private(set) var pingsCount = 0

    private let socket: Int32
    private var unsent: ArraySlice<UInt8> = []
    private var pointer: OpaquePointer?
    private var streams: [Int32: StreamState] = [:]
    private var isPingOpen = false
    private var hasEnded = false

    /// Connects to a port of 127.0.0.1.
    init(port: Int, windowBytes: Int, timeout: Duration) throws(GRPCClientError) {
        do { socket = try Socket.connecting(to: Socket.loopback(port)) } catch {
            throw .system(call: error.call, errno: error.code)
        }
        guard Socket.wait(socket, for: POLLOUT, within: timeout) else { throw .timedOut }
        let code = Socket.pendingError(socket)
        // A server may respond and reset before this looks. Its response can still be read.
        guard [0, ECONNRESET, EPIPE].contains(code) else {
            throw .system(call: "connect", errno: code)
        }
        var (callbacks, options): (OpaquePointer?, OpaquePointer?)
        defer {
            nghttp2_session_callbacks_del(callbacks)
            nghttp2_option_del(options)
        }
        guard nghttp2_session_callbacks_new(&callbacks) == 0, nghttp2_option_new(&options) == 0
        else { throw .closed }
        Self.setCallbacks(in: callbacks)
        nghttp2_option_set_no_auto_window_update(options, 1)
        nghttp2_option_set_peer_max_concurrent_streams(options, 1 << 30)
        var session: OpaquePointer?
        let context = Unmanaged.passUnretained(self).toOpaque()
        guard nghttp2_session_client_new2(&session, callbacks, context, options) == 0 else {
            throw .closed
        }
        pointer = session
        var window = nghttp2_settings_entry(
            settings_id: Int32(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE.rawValue),
            value: UInt32(windowBytes))
        nghttp2_submit_settings(pointer, 0, &window, 1)
        nghttp2_session_set_local_window_size(pointer, 0, 0, 1 << 30)
    }

    deinit {
        nghttp2_session_del(pointer)
        Socket.close(socket)
    }

    func close() {
        hasEnded = true
        shutdown(socket, Int32(SHUT_RDWR))
    }

    // MARK: - Streams

    func open(_ headers: [(key: String, value: String)]) throws(GRPCClientError) -> StreamState {
        guard !hasEnded else { throw .closed }
        var text = headers.flatMap { Array(($0.key + $0.value).utf8) }
        let stream = StreamState()
        stream.id = text.withUnsafeMutableBufferPointer { text in
            var next = text.baseAddress
            let fields = headers.map { name, value in
                defer { next = next?.advanced(by: name.utf8.count + value.utf8.count) }
                return nghttp2_nv(
                    name: next, value: next?.advanced(by: name.utf8.count),
                    namelen: name.utf8.count, valuelen: value.utf8.count, flags: 0)
            }
            var provider = nghttp2_data_provider(source: .init(), read_callback: Self.readData)
            return nghttp2_submit_request(pointer, nil, fields, fields.count, &provider, nil)
        }
        guard stream.id > 0 else { throw .closed }
        streams[stream.id] = stream
        return stream
    }

    func resume(_ stream: StreamState) { nghttp2_session_resume_data(pointer, stream.id) }

    func credit(_ stream: StreamState) {
        nghttp2_session_consume_stream(pointer, stream.id, stream.uncreditedBytes)
        stream.uncreditedBytes = 0
    }

    func cancel(_ stream: StreamState) {
        nghttp2_submit_rst_stream(pointer, 0, stream.id, NGHTTP2_CANCEL.rawValue)
    }

    // MARK: - Waiting

    var isFlushed: Bool { unsent.isEmpty }

    func flush(within timeout: Duration) throws(GRPCClientError) {
        try run(within: timeout) { isFlushed }
    }

    func ping(within timeout: Duration) throws(GRPCClientError) {
        isPingOpen = true
        nghttp2_submit_ping(pointer, 0, nil)
        try run(within: timeout) { !isPingOpen }
    }

    /// Sends and receives until `isDone`. It reads the socket once even without any time.
    func run(within timeout: Duration, until isDone: () -> Bool) throws(GRPCClientError) {
        let end = ContinuousClock.now + timeout
        var isLate = false
        while true {
            send()
            if isDone() { return }
            guard !hasEnded else { throw .closed }
            guard !isLate else { throw .timedOut }
            // `isDone` may have opened a window.
            send()
            _ = Socket.wait(socket, for: isFlushed ? POLLIN : POLLIN | POLLOUT, within: end - .now)
            if !receive() { hasEnded = true }
            isLate = .now >= end
        }
    }

    private func send() {
        var start: UnsafePointer<UInt8>?
        while case let count = nghttp2_session_mem_send(pointer, &start), count > 0 {
            unsent += UnsafeBufferPointer(start: start, count: count)
        }
        guard !unsent.isEmpty else { return }
        // Everything is dropped if the server has closed the connection.
        let count = unsent.withUnsafeBytes { Socket.send(socket, $0) } ?? unsent.count
        unsent = count == unsent.count ? [] : unsent.dropFirst(count)
    }

    /// Reads the socket once. Returns false at the end of the connection.
    private func receive() -> Bool {
        withUnsafeTemporaryAllocation(byteCount: 256 << 10, alignment: 1) { room in
            let received = Socket.receive(socket, into: room)
            guard case .bytes(let count) = received else { return received == .nothing }
            let start = room.baseAddress?.assumingMemoryBound(to: UInt8.self)
            return nghttp2_session_mem_recv(pointer, start, count) >= 0
        }
    }

    // MARK: - Callbacks

    private static func setCallbacks(in table: OpaquePointer?) {
        nghttp2_session_callbacks_set_on_header_callback(table) {
            _, frame, name, nameCount, value, valueCount, _, context in
            let stream = owner(context)?.streams[frame?.pointee.hd.stream_id ?? 0]
            stream?.headers[text(name, nameCount)] = text(value, valueCount)
            return 0
        }
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(table) {
            session, _, id, bytes, count, context in
            nghttp2_session_consume_connection(session, count)
            guard let stream = owner(context)?.streams[id] else { return 0 }
            if stream.unread.isEmpty { stream.unread = [] }
            stream.unread += UnsafeBufferPointer(start: bytes, count: count)
            stream.uncreditedBytes += count
            return 0
        }
        nghttp2_session_callbacks_set_on_stream_close_callback(table) { _, id, code, context in
            owner(context)?.streams.removeValue(forKey: id)?.closeCode = code
            return 0
        }
        nghttp2_session_callbacks_set_on_frame_recv_callback(table) { _, frame, context in
            if let frame { owner(context)?.receive(frame) }
            return 0
        }
    }

    private func receive(_ frame: UnsafePointer<nghttp2_frame>) {
        let head = frame.pointee.hd
        if head.type == NGHTTP2_GOAWAY.rawValue {
            let notice = frame.pointee.goaway
            let reason = text(notice.opaque_data, notice.opaque_data_len)
            goAway = GRPCClient.GoAway(code: notice.error_code, text: reason)
        } else if head.type == NGHTTP2_PING.rawValue {
            if head.flags == NGHTTP2_FLAG_ACK.rawValue {
                isPingOpen = false
            } else {
                pingsCount += 1
            }
        }
    }

    private static let readData: nghttp2_data_source_read_callback = {
        _, id, room, capacity, flags, _, context in
        guard let stream = owner(context)?.streams[id],
            !stream.unsent.isEmpty || stream.endsSending
        else { return Int(NGHTTP2_ERR_DEFERRED.rawValue) }
        let count = min(capacity, stream.unsent.count)
        stream.unsent.prefix(count).withUnsafeBytes {
            UnsafeMutableRawBufferPointer(start: room, count: count).copyMemory(from: $0)
        }
        stream.unsent = count == stream.unsent.count ? [] : stream.unsent.dropFirst(count)
        if stream.unsent.isEmpty, stream.endsSending {
            flags?.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue
        }
        return count
    }
}

private func owner(_ context: UnsafeMutableRawPointer?) -> ClientSession? {
    context.map { Unmanaged<ClientSession>.fromOpaque($0).takeUnretainedValue() }
}

private func text(_ start: UnsafePointer<UInt8>?, _ count: Int) -> String {
    String(decoding: UnsafeBufferPointer(start: start, count: count), as: UTF8.self)
}

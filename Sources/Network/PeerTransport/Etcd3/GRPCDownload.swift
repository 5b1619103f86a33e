package import Addresses
internal import CNghttp2
package import NIOCore
internal import Sockets

/// One gRPC call with one request, on a connection of its own. It reads on only when its owner
/// has consumed the last responses, so a slow disk fills no memory.
package final class GRPCDownload: ChannelInboundHandler {
    package typealias InboundIn = ByteBuffer
    package typealias Consumer = (_ messages: [[UInt8]]) -> EventLoopFuture<Void>

    /// The status of a call that the server has refused.
    package struct Refusal: Error, CustomStringConvertible {
        package let description: String
    }

    private static let messageBytesMax = 4 << 20
    private static let windowBytes: Int32 = 16 << 20
    private static let silenceMax = TimeAmount.seconds(10)

    private let channel: any Channel
    private let url: EndpointURL
    private let consume: Consumer
    private var promise: EventLoopPromise<Void>?
    private var session: OpaquePointer?
    private var timer: Scheduled<Void>?
    private var consumed: EventLoopFuture<Void>
    private var unsent = ByteBuffer()
    private var unread = ByteBuffer()
    private var (status, reason) = ("", "")
    private var hasEnded = false

    /// Must be called on the channel's event loop. Closes the channel at the end.
    package static func run(
        _ method: String, _ request: [UInt8], token: String?, on channel: any Channel,
        to url: EndpointURL,
        consume: @escaping Consumer
    ) -> EventLoopFuture<Void> {
        let promise = channel.eventLoop.makePromise(of: Void.self)
        let download = GRPCDownload(channel, url, promise, consume)
        download.unsent.writeMultipleIntegers(UInt8(0), UInt32(clamping: request.count))
        download.unsent.writeBytes(request)
        do {
            try channel.syncOptions?.setOption(.autoRead, value: false)
            try channel.pipeline.syncOperations.addHandler(download)
            try download.openSession()
            try download.submit(method, token: token)
            download.proceed()
        } catch {
            download.end(error)
        }
        return promise.futureResult
    }

    private init(
        _ channel: any Channel, _ url: EndpointURL, _ promise: EventLoopPromise<Void>,
        _ consume: @escaping Consumer
    ) {
        (self.channel, self.url, self.promise, self.consume) = (channel, url, promise, consume)
        consumed = channel.eventLoop.makeSucceededVoidFuture()
    }

    deinit { nghttp2_session_del(session) }

    private func failure(_ problem: String) -> any Error {
        HTTPCallError(url: url, problem: problem)
    }

    private static func owner(_ context: UnsafeMutableRawPointer?) -> GRPCDownload? {
        context.map { Unmanaged<GRPCDownload>.fromOpaque($0).takeUnretainedValue() }
    }

    private func openSession() throws {
        var table: OpaquePointer?
        guard nghttp2_session_callbacks_new(&table) == 0 else { throw failure("out of memory") }
        defer { nghttp2_session_callbacks_del(table) }
        nghttp2_session_callbacks_set_on_header_callback(table) {
            _, _, name, nameCount, value, valueCount, _, context in
            GRPCDownload.owner(context)?.read(
                header: .init(start: name, count: nameCount), .init(start: value, count: valueCount)
            )
            return 0
        }
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(table) {
            _, _, _, bytes, count, context in
            GRPCDownload.owner(context)?.unread
                .writeBytes(UnsafeRawBufferPointer(start: bytes, count: count))
            return 0
        }
        nghttp2_session_callbacks_set_on_stream_close_callback(table) { _, _, _, context in
            GRPCDownload.owner(context)?.hasEnded = true
            return 0
        }
        let context = Unmanaged.passUnretained(self).toOpaque()
        guard nghttp2_session_client_new(&session, table, context) == 0 else {
            throw failure("out of memory")
        }
    }

    private func read(header name: UnsafeBufferPointer<UInt8>, _ value: UnsafeBufferPointer<UInt8>)
    {
        let text = String(decoding: value.prefix(200), as: UTF8.self)
        if name.elementsEqual("grpc-status".utf8) { status = text }
        if name.elementsEqual("grpc-message".utf8) { reason = text }
    }

    private func submit(_ method: String, token: String?) throws {
        let fields =
            [
                (":method", "POST"), (":scheme", url.scheme == .https ? "https" : "http"),
                (":authority", "localhost"), (":path", method),
                ("content-type", "application/grpc"), ("te", "trailers"),
            ] + (token.map { [("token", $0)] } ?? [])
        var bytes = Array(fields.map { $0 + $1 }.joined().utf8)
        var body = nghttp2_data_provider(source: .init()) {
            _, _, room, capacity, flags, _, context in
            guard let owner = GRPCDownload.owner(context) else { return 0 }
            let piece =
                owner.unsent.readBytes(length: min(capacity, owner.unsent.readableBytes)) ?? []
            room?.update(from: piece, count: piece.count)
            if owner.unsent.readableBytes == 0 { flags?.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue }
            return piece.count
        }
        var window = nghttp2_settings_entry(
            settings_id: Int32(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE.rawValue),
            value: UInt32(Self.windowBytes))
        nghttp2_submit_settings(session, 0, &window, 1)
        nghttp2_session_set_local_window_size(session, 0, 0, Self.windowBytes)
        let stream = bytes.withUnsafeMutableBufferPointer { memory in
            var next = memory.baseAddress
            let pairs = fields.map { name, value in
                let (nameCount, valueCount) = (name.utf8.count, value.utf8.count)
                defer { next = next?.advanced(by: nameCount + valueCount) }
                return nghttp2_nv(
                    name: next, value: next?.advanced(by: nameCount), namelen: nameCount,
                    valuelen: valueCount, flags: 0)
            }
            return nghttp2_submit_request(session, nil, pairs, pairs.count, &body, nil)
        }
        guard stream > 0 else { throw failure("the request cannot be encoded") }
    }

    /// Sends what the session has, and waits for the server.
    private func proceed() {
        guard promise != nil else { return }
        var start: UnsafePointer<UInt8>?
        while case let count = nghttp2_session_mem_send(session, &start), count > 0 {
            let bytes = ByteBuffer(bytes: UnsafeRawBufferPointer(start: start, count: count))
            channel.writeAndFlush(bytes, promise: nil)
        }
        timer?.cancel()
        timer = channel.eventLoop.assumeIsolated().scheduleTask(in: Self.silenceMax) { [self] in
            end(failure("the response has stalled"))
        }
        channel.read()
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let count = unwrapInboundIn(data).withUnsafeReadableBytes {
            nghttp2_session_mem_recv(session, $0.baseAddress, $0.count)
        }
        if count < 0 { end(failure("it does not serve gRPC")) }
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        guard promise != nil else { return }
        guard let messages = takeMessages() else { return end(failure("it does not serve gRPC")) }
        timer?.cancel()
        consumed = consumed.assumeIsolated().flatMap { [consume] in consume(messages) }
            .nonisolated()
        guard !hasEnded else {
            if status == "0" { return end(nil) }
            return end(
                status.isEmpty ? failure("the call was reset") : Refusal(description: reason))
        }
        consumed.assumeIsolated().whenComplete { [self] result in
            if case .failure(let error) = result { end(error) } else { proceed() }
        }
    }

    /// Returns nil for a message that is compressed or too long.
    private func takeMessages() -> [[UInt8]]? {
        var messages: [[UInt8]] = []
        defer { unread.discardReadBytes() }
        while let (flag, size) = unread.peekMultipleIntegers(as: (UInt8, UInt32).self) {
            guard flag == 0, size <= Self.messageBytesMax else { return nil }
            guard let frame = unread.readSlice(length: 5 + Int(size)) else { break }
            messages.append(Array(frame.readableBytesView.dropFirst(5)))
        }
        return messages
    }

    package func channelInactive(context: ChannelHandlerContext) {
        end(failure("it has closed the connection"))
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        end(failure("\(error)"))
    }

    /// The result waits for the consumer, so that its owner may remove the file.
    private func end(_ error: (any Error)?) {
        guard let promise = promise.take() else { return }
        timer.take()?.cancel()
        channel.close(promise: nil)
        consumed.flatMapThrowing { if let error { throw error } }.cascade(to: promise)
    }
}

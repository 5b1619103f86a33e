internal import Addresses
internal import NIOCore
internal import NIOHTTP1
internal import RaftModel
internal import Sockets

/// Sends `EtcdCall`s to one peer. It keeps connections, because each keepalive is a call.
final class CallPool {
    /// Gets nil if no response came.
    typealias Completion = (EtcdCall.Response?) -> Void

    private static let connectionsMax = 16
    private static let waitingMax = 65_536
    /// An etcd closes a connection that is silent for 5 s.
    private static let idleMax = TimeAmount.seconds(2)
    private static let answerMax = TimeAmount.seconds(5)
    /// An etcd reads its whole database for a hash.
    private static let hashingMax = TimeAmount.seconds(120)

    private unowned let link: PeerLink
    private var connections: [CallConnection] = []
    private var diallingCount = 0
    private var waiting = CircularBuffer<(call: EtcdCall, at: NIODeadline, then: Completion)>()
    private var isStopped = false

    init(_ link: PeerLink) { self.link = link }

    func send(_ call: EtcdCall, then: @escaping Completion) {
        guard !isStopped, waiting.count < Self.waitingMax else { return then(nil) }
        waiting.append((call, .now(), then))
        proceed()
    }

    func tick(now: NIODeadline) {
        // Their callers have given up, and they would delay the later ones for good.
        while let first = waiting.first, now - first.at > Self.answerMax {
            waiting.removeFirst()
            first.then(nil)
        }
        for connection in connections {
            let busyMax = connection.isHashing ? Self.hashingMax : Self.answerMax
            let limit = connection.isIdle ? Self.idleMax : busyMax
            guard now - connection.usedAt > limit else { continue }
            // The other calls would wait as long.
            if !connection.isIdle { failWaiting() }
            connection.close()
        }
    }

    func stop() {
        isStopped = true
        failWaiting()
        for connection in connections { connection.close() }
    }

    private func failWaiting() { for (_, _, then) in exchange(&waiting, with: []) { then(nil) } }

    private func proceed() {
        guard !isStopped else { return }
        connections.removeAll(where: \.isClosed)
        for connection in connections where connection.isIdle {
            guard let (call, _, then) = waiting.popFirst() else { return }
            connection.send(call, cluster: link.configuration.cluster, then: then)
        }
        guard waiting.count > diallingCount, connections.count + diallingCount < Self.connectionsMax
        else { return }
        diallingCount += 1
        let url = link.currentURL
        link.dialer.connect(to: url, timeout: link.configuration.timing.dialTimeout)
            .assumeIsolated().whenComplete { [self] result in
                diallingCount -= 1
                guard let channel = try? result.get() else {
                    // The link is gone after its member's removal.
                    if !isStopped { link.urls.failed(url) }
                    return failWaiting()
                }
                connected(channel, at: url)
            }
    }

    private func connected(_ channel: any Channel, at url: EndpointURL) {
        let connection = CallConnection(channel, url) { [weak self] in self?.proceed() }
        let operations = channel.pipeline.syncOperations
        guard !isStopped, channel.isActive, (try? operations.addHTTPClientHandlers()) != nil,
            (try? operations.addHandler(connection)) != nil
        else {
            channel.close(promise: nil)
            return failWaiting()
        }
        connections.append(connection)
        proceed()
    }
}

/// Carries one call at a time.
private final class CallConnection: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    private let channel: any Channel
    private let url: EndpointURL
    private let onChange: () -> Void
    private var completion: CallPool.Completion?
    private var response: EtcdCall.Response?
    private(set) var usedAt = NIODeadline.now()
    private(set) var isClosed = false
    private(set) var isHashing = false

    /// - Parameter onChange: is called when the connection becomes idle or closed.
    init(_ channel: any Channel, _ url: EndpointURL, onChange: @escaping () -> Void) {
        (self.channel, self.url, self.onChange) = (channel, url, onChange)
    }

    var isIdle: Bool { completion == nil && !isClosed }

    func send(_ call: EtcdCall, cluster: ClusterID, then: @escaping CallPool.Completion) {
        (completion, usedAt, isHashing) = (then, .now(), call.route == .hashKV)
        let headers: HTTPHeaders = [
            "Content-Length": "\(call.body.count)", PeerHeader.cluster: "\(cluster)",
        ]
        let head = HTTPRequestHead.outgoing(call.method, call.path, at: url, headers: headers)
        let body = IOData.byteBuffer(ByteBuffer(bytes: call.body))
        channel.write(HTTPClientRequestPart.head(head), promise: nil)
        channel.write(HTTPClientRequestPart.body(body), promise: nil)
        channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }

    func close() {
        guard !exchange(&isClosed, with: true) else { return }
        channel.close(promise: nil)
        end(with: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): response = EtcdCall.Response(Int(head.status.code), [])
        case .body(let bytes):
            guard (response?.body.count ?? 0) + bytes.readableBytes <= EtcdCall.bodyBytesMax else {
                return close()
            }
            response?.body.append(contentsOf: bytes.readableBytesView)
        case .end: end(with: response.take())
        }
    }

    private func end(with response: EtcdCall.Response?) {
        usedAt = .now()
        completion.take()?(response)
        onChange()
    }

    func channelInactive(context: ChannelHandlerContext) { close() }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { close() }
}

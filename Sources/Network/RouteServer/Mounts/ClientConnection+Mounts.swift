internal import ClientPort
internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1

extension ClientConnection {
    /// All earlier requests have their answers, because such a request is not `isWrite`.
    func serveMounted(_ request: ClientRequest, path: String, _ number: UInt32) {
        guard request.head.method == .POST else { return answer(request.head.method, number) }
        let response = MountedResponse(self, request.framing, number)
        mounted = response
        service.mountedRoutes?.serve(
            MountedRequest(
                path: path, headers: request.head.headers,
                body: request.isBodyTooLarge ? nil : request.body ?? ByteBuffer(),
                isBodyRefused: request.isBodyRefused,
                secureChannel: isSecure && !request.isForwarded ? channel : nil, address: address),
            response)
        if order.hasInputEnded { endMountedWithInput() }
    }

    private func answer(_ method: HTTPMethod, _ number: UInt32) {
        var answer = Answer(.ok, nil)
        service.scratch.removeAll()
        if method != .OPTIONS {
            service.scratch.append("Method Not Allowed\n")
            answer = .page(.methodNotAllowed)
            answer.allow = "POST"
        }
        sendOwn(answer, body: service.scratch.bytes, number, isMounted: true)
    }

    /// A client that closes its sending side during an endless response has hung up.
    func endMountedWithInput() {
        guard let mounted else { return }
        guard mounted.isEndless else {
            mounted.responder?.inputEnded(loop.engine)
            return
        }
        mounted.abandon()
        close(.stream)
    }
}

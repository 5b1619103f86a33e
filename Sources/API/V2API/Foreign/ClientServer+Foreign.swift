internal import ClientPort
internal import HTTPServer
internal import Monitoring
internal import NIOCore
internal import NIOHTTP1

extension ClientServer {
    /// Handles a request that matches no route of the table.
    func handleForeign(_ request: ClientRequest, target line: UnsafeRawBufferPointer) -> Handling {
        pathScratch.removeAll()
        guard let api = configuration.foreignAPI,
            let path = RequestTarget.parse(line, scratch: &pathScratch)?.path,
            let prefix = api.pathPrefixes.first(where: { path.starts(with: $0.utf8) })
        else { return .answer(notFound()) }
        current.kind = .gateway
        guard request.head.method == .POST else {
            body.append("Method Not Allowed\n")
            var answer = Answer.page(.methodNotAllowed)
            answer.allow = "POST"
            return .answer(answer)
        }
        return .foreign(path: String(decoding: path.dropFirst(prefix.utf8.count), as: UTF8.self))
    }
}

extension ConnectionHandler {
    /// All earlier requests have their answers, because such a request is not `isWrite`.
    func serveForeign(_ request: ClientRequest, path: String, _ number: UInt32) {
        let response = ForeignResponse(self, request.framing, number)
        foreign = response
        server.foreignRoutes?.serve(
            ForeignRequest(
                path: path, headers: request.head.headers,
                body: request.isBodyTooLarge ? nil : request.body ?? ByteBuffer(),
                isBodyRefused: request.isBodyRefused,
                secureChannel: isSecure && !request.isForwarded ? channel : nil),
            response)
        if order.hasInputEnded { endForeignWithInput() }
    }

    /// A client that closes its sending side during an endless response has hung up.
    func endForeignWithInput() {
        guard let foreign else { return }
        guard foreign.isEndless else {
            foreign.responder?.inputEnded(loop.engine)
            return
        }
        foreign.abandon()
        close(.stream)
    }
}

import ClientPort
import GRPCServer
import NIOCore
import NIOHTTP1
import RouteServer
import V3Model

/// Turns the requests of one event loop into calls.
final class GatewayRoutes: MountedRoutes {
    /// Each request of a stream takes memory until its call has received it.
    private static let requestsMax = 10_000

    private let gateway: V3Gateway
    private let methods: [String: Method]

    init(_ gateway: V3Gateway, methods: [String: Method]) {
        (self.gateway, self.methods) = (gateway, methods)
    }

    func serve(_ request: MountedRequest, _ response: MountedResponse) {
        guard let route = GatewayRoute.all[request.path] else { return response.sendNotFound() }
        do throws(CallStatus) {
            guard let method = methods[route.method] else {
                throw CallStatus(code: 12, message: "kvd does not implement \(route.method)")
            }
            guard !request.isBodyRefused else { throw .tooManyRequests }
            let messages = try messages(in: request.body, for: route)
            try GatewayCall(route, metadata(of: request), response, gateway.memory)
                .start(method, requests: messages)
        } catch {
            response.send(status: error.httpStatus, json: error.json)
        }
    }

    /// Returns at least one message: an empty body stands for `{}`.
    private func messages(in body: ByteBuffer?, for route: GatewayRoute) throws(CallStatus)
        -> [[UInt8]]
    {
        guard let body, body.readableBytes <= gateway.bodyBytesMax else {
            throw tooLarge("its JSON has more than \(gateway.bodyBytesMax) bytes")
        }
        let countMax = route.traits.contains(.manyRequests) ? Self.requestsMax + 1 : 1
        var messages: [[UInt8]] = []
        let failure = body.withUnsafeReadableBytes { bytes -> JSONMessageError? in
            var reader = JSONToWire(bytes, route.request)
            do throws(JSONMessageError) {
                while messages.count < countMax, let next = try reader.next() {
                    messages.append(next)
                }
                return nil
            } catch {
                return error
            }
        }
        if let failure { throw CallStatus(code: 3, message: "invalid JSON request: \(failure)") }
        guard messages.count <= Self.requestsMax else {
            throw CallStatus(
                code: 8, message: "a body may have at most \(Self.requestsMax) requests")
        }
        if let size = messages.lazy.map(\.count).max(), size > gateway.messageBytesMax {
            throw tooLarge("\(size) vs. \(gateway.messageBytesMax)")
        }
        return messages.isEmpty ? [[]] : messages
    }

    private func tooLarge(_ detail: String) -> CallStatus {
        CallStatus(code: 8, message: "grpc: received message larger than max (\(detail))")
    }

    /// The gateway runs within the member, so unlike etcd's it can vouch for a certificate's name.
    private func metadata(of request: MountedRequest) -> CallMetadata {
        let headers = request.headers
        var metadata = CallMetadata(
            token: headers.first(name: "Grpc-Metadata-Token")
                ?? headers.first(name: "Authorization"),
            requiresLeader: headers.first(name: "Grpc-Metadata-Hasleader")?.utf8
                .elementsEqual("true".utf8) == true,
            commonName: request.secureChannel.flatMap { gateway.commonName?($0) })
        metadata.address = request.address
        return metadata
    }
}

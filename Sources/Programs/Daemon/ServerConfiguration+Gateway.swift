import ClientPort
import GRPCServer
import ServerSettings
import V3API

extension ServerConfiguration {
    /// The v3 API as JSON, with the limits and services of gRPC; nil if it is switched off.
    var gateway: V3Gateway? {
        guard servesGateway else { return nil }
        let grpc = grpcSettings
        return V3Gateway(messageBytesMax: grpc.messageBytesMax, commonName: grpc.commonName) {
            $0.service(V3LoopService.self)?.v3.methods ?? [:]
        }
    }
}

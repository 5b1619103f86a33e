package import ClientPort
package import GRPCServer
package import MemberEngine
package import NIOCore
package import StateMachine

/// The v3 API over gRPC, as a protocol of a `ClientPort`.
package final class V3Protocol: ClientProtocol {
    package let preface = GRPCService.preface
    private let member: V3Member
    private let transport: GRPCSettings

    package init(_ member: V3Member, transport: GRPCSettings) {
        (self.member, self.transport) = (member, transport)
    }

    package func makeService(on loop: ClientLoop) -> any LoopService {
        V3LoopService(V3Loop(loop, member), transport)
    }

    // Each event loop keeps its own time, and nothing is left to release.
    package func tick(now: Int64) {}
    package func finish() {}
}

/// Connects the `V3Loop` of an event loop with its gRPC connections.
package final class V3LoopService: LoopService {
    package let v3: V3Loop
    private let grpc: GRPCService

    init(_ v3: V3Loop, _ transport: GRPCSettings) {
        self.v3 = v3
        grpc = GRPCService(loop: v3.loop, settings: transport, methods: v3.methods)
    }

    package func accept(_ channel: any Channel, isSecure: Bool, _ choice: ProtocolChoice) throws {
        try grpc.accept(channel, isSecure: isSecure, choice)
    }

    package func refuse(_ channel: any Channel) throws { try grpc.refuse(channel) }
    package func willDeliver(_ answers: [(Ticket, Outcome)]) {}
    package func deliver(_ changes: StateChanges) { v3.deliver(changes) }
    package func willStop() { v3.stopTicking() }
    package func releaseUnusedMemory() {
        grpc.releaseUnusedMemory()
        v3.traffic?.drain()
    }
}

internal import ClientPort
internal import GRPCServer
internal import V3Model

/// Limits the memory of large requests that wait for a read, a password or the first write.
///
/// A transport counts neither a write nor a call that its client has given up. The engine counts a
/// write only from its proposal on.
struct WaitingRequests {
    /// The engine limits the number of smaller ones.
    private static let smallBytes = 512

    let member: V3Member

    func guarding(_ methods: [String: Method]) -> [String: Method] {
        methods.mapValues { method in
            guard case .unary(let body) = method else { return method }
            return .unary { call, bytes in serve(call, bytes: bytes.count) { body(call, bytes) } }
        }
    }

    @inline(__always)
    func serve(_ call: any Call, bytes: Int, by body: () -> Void) {
        guard bytes > Self.smallBytes else { return body() }
        guard member.waitingRequests.used <= member.settings.requestMemory.limit else {
            return call.finish(V3Error.tooManyRequests)
        }
        body()
        // A request can be there as bytes, and decoded.
        if call.isOpen { call.presence.holdUnlessProposed(2 * bytes, of: member.waitingRequests) }
    }
}

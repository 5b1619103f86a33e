internal import GRPCServer
internal import MemberEngine
internal import ProtoWire
internal import V3Model

extension Call {
    /// - Parameter size: the message's `encodedSize`, if it is known.
    func send(_ message: some WireMessage, size: Int? = nil) {
        send(size: size ?? message.encodedSize) { memory in
            var writer = WireWriter(memory)
            message.encode(to: &writer)
        }
    }

    /// Sends the only answer, and ends the call.
    func reply(_ message: some WireMessage, size: Int? = nil) {
        send(message, size: size)
        finish(CallStatus.ok)
    }

    func finish(_ error: V3Error) { finish(CallStatus(code: error.code, message: error.message)) }

    /// Ends the call with the error that `body` throws.
    func attempt(_ body: () throws(V3Error) -> Void) {
        do { try body() } catch { finish(error) }
    }
}

extension V3Error {
    /// A write that may still commit gets code 14, on which clients do not repeat it.
    init(_ refusal: Refusal) {
        switch refusal {
        case .timedOut, .behind: self = .timedOut
        case .timedOutLeaderLost: self = .timedOutLeaderLost
        case .stopped, .removed: self = .stopped
        case .tooManyRequests, .tooManyBytes: self = .tooManyRequests
        case .quotaExceeded: self = .noSpace
        case .diskFull, .deletionTooLarge: self.init(code: 8, message: refusal.description)
        case .memoryFull:
            self.init(code: 8, message: "\(refusal). After deleting, compact to free the memory")
        case .memberLacksV3, .memberLacksByteNames, .v2BesideEtcd, .memberIsNoKvd:
            self.init(code: 9, message: refusal.description)
        case .timedOutDiskStalled, .diskStalled, .stateIsVoid, .loadingSnapshot, .memberUnheard,
            .abandoned, .otherHistory, .fenced, .contested, .mayLackWrites:
            self.init(code: 14, message: refusal.description)
        }
    }

    init(_ error: MessageError) {
        guard case .malformed = error else {
            self = .tooManyOperations
            return
        }
        self.init(code: 13, message: "grpc: error unmarshalling request: \(error)")
    }
}

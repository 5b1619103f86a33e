internal import DequeModule
internal import GRPCServer
internal import V3Model

/// Runs the walks over many keys on other threads, a few at a time, so that they hold up neither
/// the event loop nor other users of those threads. It skips the walk of a call that has ended.
final class LongReads: V3Service {
    private static let runningMax = 2
    private static let waitingMax = 4096

    private unowned let v3: V3Loop
    private var waiting = Deque<(call: any Call, start: () -> Void)>()
    private var runningCount = 0

    init(_ v3: V3Loop) { self.v3 = v3 }

    var methods: [String: Method] { [:] }

    func run<Value: Sendable>(
        for call: any Call, _ work: @escaping @Sendable () throws(V3Error) -> Value,
        then: @escaping (Value) -> Void
    ) {
        if waiting.count >= Self.waitingMax { waiting.removeAll { !$0.call.isOpen } }
        // The response of a write is never refused.
        guard waiting.count < Self.waitingMax || call.mayCommit else {
            return call.finish(V3Error.tooManyRequests)
        }
        let start = { [self] in
            v3.offload {
                Result(catching: work)
            } then: { [self] result in
                runningCount -= 1
                if call.isOpen { call.attempt { () throws(V3Error) in then(try result.get()) } }
                startNext()
            }
        }
        waiting.append((call, start))
        startNext()
    }

    private func startNext() {
        while runningCount < Self.runningMax, let (call, start) = waiting.popFirst() {
            guard call.isOpen else { continue }
            runningCount += 1
            start()
        }
    }
}

extension V3Loop {
    /// A read that visits more keys than this leaves the event loop.
    static let quickKeysMax = 1024

    /// Runs `work`, which visits `keysCount` keys, and then `then` on this loop. An error ends the
    /// call.
    func walk<Value: Sendable>(
        keysCount: Int, for call: any Call,
        _ work: @escaping @Sendable () throws(V3Error) -> Value, then: @escaping (Value) -> Void
    ) {
        guard keysCount > Self.quickKeysMax, let reads = service(LongReads.self) else {
            return call.attempt { () throws(V3Error) in then(try work()) }
        }
        reads.run(for: call, work, then: then)
    }
}

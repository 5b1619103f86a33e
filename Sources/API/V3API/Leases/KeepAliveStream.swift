import ClientPort
import DequeModule
import GRPCServer
import MemberEngine
import StateMachine
import V3Model
import V3Store

/// One `LeaseKeepAlive` call. Its requests go to the leader together, and are answered in order.
final class KeepAliveStream: CallHandler {
    /// The stream reads no further requests while so many wait.
    private static let waitingMax = 1024

    private let call: any Call
    private unowned let v3: V3Loop
    /// `ttl` is nil until the leader has answered.
    private var waiting = Deque<(id: Int64, ttl: Int64?)>()
    private var answeredCount = 0
    private var hasInputEnded = false

    init(_ call: any Call, _ v3: V3Loop) { (self.call, self.v3) = (call, v3) }

    func receive(_ message: UnsafeRawBufferPointer) {
        let request: LeaseKeepAliveRequest
        do throws(V3Error) {
            try v3.admit(call)
            request = try v3.decode(message)
        } catch {
            return call.finish(error)
        }
        let number = answeredCount + waiting.count
        waiting.append((request.id, nil))
        updateReading()
        v3.identify(call) { [self] caller in
            if v3.audit != nil { (call as? AuditedCall)?.describe(EmptyMessage(), by: caller) }
            call.attempt { () throws(V3Error) in try renew(request.id, number, by: caller.get()) }
        }
    }

    private func renew(_ id: Int64, _ number: Int, by caller: Caller) throws(V3Error) {
        guard v3.outline.isOn else {
            // Another member may just have granted the cluster's first lease.
            return v3.read(isSerializable: false, for: call) { [self] view throws(V3Error) in
                if view.isOn { try renew(id, number, by: caller) } else { answer(number, ttl: 0) }
            }
        }
        // A renewal needs the same rights as a revocation.
        var lacksKeys = false
        try v3.outline.users.authorize(.leaseRevoke(LeaseRevokeRequest(id: id)), by: caller) {
            let view = v3.engine.view
            if view.lacksKeys { lacksKeys = true }
            return view.v3.keys.firstKey(ofLease: $0, from: $1)
        }
        if lacksKeys { throw V3Error(.loadingSnapshot) }
        v3.ask(.renewLease(id), for: call) { [self] ttl in answer(number, ttl: max(ttl, 0)) }
    }

    private func answer(_ number: Int, ttl: Int64) {
        waiting[number - answeredCount].ttl = ttl
        let header = v3.header(revision: v3.outline.revision)
        while let (id, ttl) = waiting.first, let ttl {
            call.send(LeaseKeepAliveResponse(header: header, id: id, ttl: ttl))
            waiting.removeFirst()
            answeredCount += 1
        }
        updateReading()
        finishIfDone()
    }

    private func updateReading() {
        let isPaused = waiting.count >= Self.waitingMax || !call.isWritable
        if call.isReadingPaused != isPaused { call.isReadingPaused = isPaused }
    }

    private func finishIfDone() { if hasInputEnded, waiting.isEmpty { call.finish(CallStatus.ok) } }

    func requestsEnded() {
        hasInputEnded = true
        finishIfDone()
    }

    func becameWritable() { updateReading() }
    func stop() { call.finish(V3Error.stopped) }
    func ended() {}
}

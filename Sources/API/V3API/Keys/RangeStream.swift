import ClientPort
import GRPCServer
import NIOCore
import StateMachine
import V3Model
import V3Store

/// One call of `RangeStream`: a range of one version in several messages, as the client takes them.
/// Only the last message has the header, `more` and `count`.
final class RangeStream: ServerStream {
    private static let messageBytes = 64 << 10
    private static let messagesPerTurn = 4
    /// A client that takes nothing for this time loses its call, which keeps an old version alive.
    private static let stallMax = TimeAmount.seconds(60)

    private let call: any Call
    private let v3: V3Loop
    private let share: Budget.Share
    /// nil before the read and after the last message.
    private var rest: (last: RangeResponse, keys: KeyList.Reader)?
    private var isScheduled = false
    private var stallTimer: Scheduled<Void>?

    init(_ call: any Call, _ v3: V3Loop) {
        (self.call, self.v3, share) = (call, v3, v3.makeMemoryShare())
    }

    func start(_ request: RangeRequest, by caller: Caller) throws(V3Error) {
        try RequestCheck.check(request)
        // etcd lets any target pass that has no order, and sorts by it as `Range` does.
        let isByKey = request.sortTarget == .key
        guard request.sortOrder == .none || (isByKey && request.sortOrder == .ascend) else {
            throw V3Error(code: 12, message: "RangeStream does not support custom sort orders")
        }
        guard !request.hasFilters else {
            throw V3Error(code: 12, message: "RangeStream does not support revision filters")
        }
        v3.read(isSerializable: request.serializable, for: call) { [self] view throws(V3Error) in
            try view.users.authorize(reading: request.range, by: caller)
            let keys = view.keys
            let cost = isByKey ? keys.cost(ofCounting: request) : keys.cost(of: request)
            v3.walk(keysCount: cost, for: call) { [share] () throws(V3Error) in
                var memory = ResponseMemory(share)
                defer { _ = memory.settle() }
                return try keys.list(request, &memory)
            } then: { [self] response, list in
                var last = response
                last.header = v3.header(revision: keys.revision)
                rest = (last, list.makeReader())
                sendSome()
            }
        }
    }

    func becameWritable() {
        stallTimer.take()?.cancel()
        scheduleTurn()
    }

    func ended() {
        stallTimer.take()?.cancel()
        rest = nil
    }

    private func sendSome() {
        for _ in 0..<Self.messagesPerTurn where call.isWritable { sendMessage() }
        guard !call.isWritable else { return scheduleTurn() }
        guard rest != nil, stallTimer == nil else { return }
        stallTimer = v3.loop.eventLoop.assumeIsolated().scheduleTask(in: Self.stallMax) { [self] in
            call.finish(V3Error.unavailable("the client did not read the range for a minute"))
            v3.loop.flush()
        }
    }

    private func sendMessage() {
        guard var (last, keys) = rest.take() else { return }
        var (kvs, bytes) = ([KeyValue](), 0)
        while bytes < Self.messageBytes, let kv = keys.next() {
            kvs.append(kv)
            bytes += kv.bytes.count
        }
        let isLast = keys.countLeft == 0
        if isLast { last.kvs = kvs } else { rest = (last, keys) }
        let range = isLast ? last : RangeResponse(kvs: kvs)
        if bytes > LargeResponse.copiedBytesMax(on: call) {
            var message = LargeResponse()
            message.append(LargeResponse(range), field: 1)
            message.send(on: call)
        } else {
            call.send(RangeStreamResponse(rangeResponse: range))
        }
        if isLast { call.finish(CallStatus.ok) }
    }

    private func scheduleTurn() {
        guard rest != nil, !isScheduled else { return }
        isScheduled = true
        v3.loop.afterReadingSockets { [self] in
            isScheduled = false
            sendSome()
            v3.loop.flush()
        }
    }
}

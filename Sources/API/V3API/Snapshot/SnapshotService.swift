import ClientPort
import GRPCServer
import MemberEngine
import Platform
import StateMachine
import V3Model
import V3Store

/// `Maintenance.Snapshot`: this member's v3 state as a snapshot file of etcd.
///
///     an immutable version ─▶ SnapshotMessages, on a thread that may block ─▶ the call
///                                   ▲──────────── while the client takes them ───┘
///
/// As in etcd, it needs no quorum, and a learner serves it.
final class SnapshotService: V3Service {
    /// Each keeps a version of the state alive.
    private static let transfersMax = 4

    private unowned let v3: V3Loop
    private var transfers: [SnapshotTransfer] = []

    init(_ v3: V3Loop) { self.v3 = v3 }

    var methods: [String: Method] {
        ["/etcdserverpb.Maintenance/Snapshot": .streaming { [unowned self] in open($0) }]
    }

    func tick(now: Int64) {
        transfers.removeAll { !$0.isOpen }
        for transfer in transfers { transfer.tick(now: now) }
    }

    private func open(_ call: any Call) -> SnapshotTransfer {
        SnapshotTransfer(call, v3) { [unowned self] transfer throws(V3Error) in
            transfers.removeAll { !$0.isOpen }
            guard transfers.count < Self.transfersMax else { throw .tooManyRequests }
            transfers.append(transfer)
        }
    }
}

private final class SnapshotTransfer: CallHandler {
    /// A client that takes nothing for so many nanoseconds loses its call.
    private static let stallMax: Int64 = 300_000_000_000

    private enum Phase {
        case awaitingRequest
        /// Another thread has the messages, or the caller is being identified.
        case busy
        case awaitingClient(SnapshotMessages, since: Int64)
        case ended
    }

    private let call: any Call
    private unowned let v3: V3Loop
    private let admit: (SnapshotTransfer) throws(V3Error) -> Void
    private var phase = Phase.awaitingRequest
    private let memory: Budget.Share

    /// The encoding of a lease, which is made before the first message.
    private static let leaseBytes = 160

    /// - Parameter admit: is called once the caller is known to be root.
    init(
        _ call: any Call, _ v3: V3Loop,
        admit: @escaping (SnapshotTransfer) throws(V3Error) -> Void
    ) {
        (self.call, self.v3, self.admit) = (call, v3, admit)
        memory = v3.makeMemoryShare()
    }

    var isOpen: Bool { call.isOpen }

    func receive(_ message: UnsafeRawBufferPointer) { begin() }
    func requestsEnded() { begin() }
    func stop() { call.finish(V3Error.stopped) }

    func becameWritable() {
        if case .awaitingClient(let messages, _) = phase { produce(messages) }
    }

    func ended() {
        memory.resize(to: 0)
        guard case .awaitingClient(let messages, _) = exchange(&phase, with: .ended) else { return }
        v3.offload({ messages.discard() }, then: {})
    }

    func tick(now: Int64) {
        guard case .awaitingClient(_, let since) = phase, now - since > Self.stallMax else {
            return
        }
        call.finish(V3Error(code: 4, message: "etcdserver: the client does not read the snapshot"))
    }

    private func begin() {
        guard case .awaitingRequest = phase else { return }
        phase = .busy
        call.attempt { () throws(V3Error) in try v3.admit(call, onLearner: true) }
        guard call.isOpen else { return }
        v3.identify(call) { [self] caller in
            if v3.audit != nil { (call as? AuditedCall)?.describe(EmptyMessage(), by: caller) }
            V2RootGuard(v3: v3).admit(snapshot: call) { [self] in takeView(for: caller) }
        }
    }

    private func takeView(for caller: Result<Caller, V3Error>) {
        v3.read(isSerializable: true, for: call) { [self] view throws(V3Error) in
            try view.users.authorizeRoot(caller.get())
            try memory.requireAtMost(
                view.keys.keyCount * MemoryCost.ordering + view.keys.leaseCount * Self.leaseBytes)
            try admit(self)
            let header = v3.header(revision: view.keys.revision)
            produce(SnapshotMessages(view, index: v3.engine.appliedAt.raftIndex, header: header))
        }
    }

    private func produce(_ messages: SnapshotMessages) {
        phase = .busy
        v3.offload({ messages.next() }, then: { [self] in send($0, of: messages) })
    }

    private func send(_ batch: [SnapshotMessages.Message], of messages: SnapshotMessages) {
        guard call.isOpen else { return v3.offload({ messages.discard() }, then: {}) }
        guard !batch.isEmpty else { return call.finish(CallStatus.ok) }
        for message in batch { call.send(size: message.encodedSize, message.encode) }
        if call.isWritable { return produce(messages) }
        phase = .awaitingClient(messages, since: MachineClock.monotonicNanoseconds)
    }
}

import ClientPort
import Cluster
import GRPCServer
import MemberEngine
import NIOCore
import Platform
import Raft
import RaftModel
import StateMachine
import V3Model
import V3Store

/// `etcdserverpb.Maintenance`, apart from `Snapshot`.
final class MaintenanceService: V3Service {
    private unowned let v3: V3Loop

    init(_ v3: V3Loop) { self.v3 = v3 }

    var methods: [String: Method] {
        [
            "/etcdserverpb.Maintenance/Status": v3.unary(onLearner: true, status),
            "/etcdserverpb.Maintenance/Alarm": v3.unary(alarm),
            "/etcdserverpb.Maintenance/Defragment": v3.unary(defragment),
            "/etcdserverpb.Maintenance/Hash": v3.unary(hash),
            "/etcdserverpb.Maintenance/HashKV": v3.unary(hashKV),
            "/etcdserverpb.Maintenance/MoveLeader": v3.unary(moveLeader),
            "/etcdserverpb.Maintenance/Downgrade": v3.unary(downgrade),
        ]
    }

    /// Clients take the revision for the member's newest, so a member that catches up waits. It
    /// answers after an election timeout in any case, because operators ask what is wrong with it.
    private func status(_ call: any Call, _ request: EmptyMessage, _ caller: Caller) {
        guard !v3.engine.servesReads else { return sendStatus(call, caller) }
        var isWaiting = true
        let answer = { [self] in
            if exchange(&isWaiting, with: false), call.isOpen { sendStatus(call, caller) }
        }
        let timing = v3.member.configuration
        v3.schedule(in: TimeAmount(timing.electionTimeout), answer)
        v3.engine.whenReadable(ticket: v3.ticket { _ in answer() })
    }

    private func sendStatus(_ call: any Call, _ caller: Caller) {
        call.attempt { () throws(V3Error) in
            try v3.outline.users.authorizeUser(caller)
            v3.inspect(for: call, { StatusResponse($0) }) { call.reply($0) }
        }
    }

    private func alarm(_ call: any Call, _ request: AlarmRequest, _ caller: Caller) throws(V3Error)
    {
        guard request.action != .unknown, request.alarm != .unknown else {
            throw .invalidArgument("unknown alarm or action")
        }
        v3.read(isSerializable: false, for: call) { [self] view throws(V3Error) in
            guard request.action == .get else {
                return V2RootGuard(v3: v3).admitAgain(call) { self.change(request, call, caller) }
            }
            try view.users.authorize(proposing: .alarm(request), by: caller)
            let alarms = view.keys.alarms.filter { [.none, $0.alarm].contains(request.alarm) }
            let header = v3.header(revision: view.keys.revision)
            call.reply(AlarmResponse(header: header, alarms: alarms))
        }
    }

    private func change(_ request: AlarmRequest, _ call: any Call, _ caller: Caller) {
        v3.confirm(caller, for: call) { [v3] caller throws(V3Error) in
            try v3.outline.users.authorize(proposing: .alarm(request), by: caller)
            v3.propose(.alarm(request), by: caller, for: call) { call, result throws(V3Error) in
                guard case .ready(.alarm(var response)) = result else { throw .timedOut }
                response.header = v3.header(revision: v3.outline.revision)
                call.reply(response)
            }
        }
    }

    /// There is no file with free pages, so there is nothing to do.
    private func defragment(_ call: any Call, _ request: EmptyMessage, _ caller: Caller) {
        readAsRoot(call, caller) { _ in call.reply(EmptyMessage()) }
    }

    private func downgrade(_ call: any Call, _ request: DowngradeRequest, _ caller: Caller) {
        readAsRoot(call, caller) { view throws(V3Error) in
            guard !view.awaitsAdoption else {
                throw .failedPrecondition("kvd follows a downgrade; send this call to an etcd")
            }
            guard request.action != .cancel else {
                throw .failedPrecondition("no inflight downgrade job")
            }
            throw .unimplemented(
                "kvd has no downgrades; to go back to etcd, save a snapshot and restore it there"
            )
        }
    }

    private func readAsRoot(
        _ call: any Call, _ caller: Caller, then: @escaping (V3View) throws(V3Error) -> Void
    ) {
        v3.read(isSerializable: true, for: call) { view throws(V3Error) in
            try view.users.authorizeRoot(caller)
            try then(view)
        }
    }

    // MARK: - Hashes

    /// Equal on all kvds with the same keys, leases and users. etcd's covers its file.
    private func hash(_ call: any Call, _ request: EmptyMessage, _ caller: Caller) {
        readAsRoot(call, caller) { [v3] view in
            let hash = UInt32(truncatingIfNeeded: view.contentHash ^ view.contentHash >> 32)
            call.reply(HashResponse(header: v3.header(revision: view.keys.revision), hash: hash))
        }
    }

    private func hashKV(_ call: any Call, _ request: HashKVRequest, _ caller: Caller) {
        readAsRoot(call, caller) { [v3] view in
            let keys = view.keys
            let revision = request.revision == 0 ? keys.revision : request.revision
            // Even a few keys can have large values.
            v3.walk(keysCount: .max, for: call) {
                [memory = v3.makeMemoryShare()] () throws(V3Error) in
                try memory.requireAtMost(keys.keyCount * MemoryCost.ordering)
                return try keys.hashKV(at: request.revision)
            } then: { hash in
                call.reply(
                    HashKVResponse(
                        header: v3.header(revision: keys.revision), hash: hash,
                        compactRevision: keys.compactRevision, hashRevision: revision))
            }
        }
    }

    // MARK: - Leadership

    private func moveLeader(_ call: any Call, _ request: MoveLeaderRequest, _ caller: Caller) {
        let target = MemberID(request.targetID)
        let deadline =
            MachineClock.monotonicNanoseconds + v3.member.configuration.requestTimeout.inNanoseconds
        readAsRoot(call, caller) { [self] _ in
            v3.inspect(for: call, { Self.handOver($0, to: target) }) {
                [self] error throws(V3Error) in
                if let error { throw error }
                v3.engine.requestTurn()
                wait(forLeader: target, call, deadline: deadline)
            }
        }
    }

    /// Returns why no transfer began, or nil.
    private static func handOver(_ engine: Engine, to target: MemberID) -> V3Error? {
        guard engine.isLeader else { return .notLeader }
        guard target != engine.memberID else { return nil }
        guard engine.membership[target] != nil else { return .badLeaderTransferee }
        do throws(TransferError) { try engine.handOverLeadership(to: target) } catch {
            return .failedPrecondition("\(error)")
        }
        return nil
    }

    private func wait(forLeader target: MemberID, _ call: any Call, deadline: Int64) {
        guard call.isOpen else { return }
        if v3.engine.leader == target {
            return call.reply(HeaderResponse(header: v3.header(revision: v3.outline.revision)))
        }
        guard MachineClock.monotonicNanoseconds < deadline else {
            return call.finish(V3Error.timedOut)
        }
        v3.schedule(in: .milliseconds(10)) { [self] in
            wait(forLeader: target, call, deadline: deadline)
        }
    }
}

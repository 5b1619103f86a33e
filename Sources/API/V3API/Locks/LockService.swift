import ClientPort
import GRPCServer
import StateMachine
import V3Model
import V3Store

/// etcd's services `Lock` and `Election`.
///
/// Each contender has the key `NAME/<its lease in hex>`, and the one that was created first holds
/// the lock or leads. Clients that do the same through `KV` and `Watch` stand in the same queue.
final class LockService: V3Service {
    private unowned let v3: V3Loop
    private let hub: WatchHub
    private let holders = RecentHolders()

    init(_ v3: V3Loop) {
        self.v3 = v3
        hub = WatchHub(v3.loop)
    }

    var methods: [String: Method] {
        [
            "/v3lockpb.Lock/Lock": v3.serverStream(isUnary: true) { [unowned self] in
                Contender<LockRequest>($0, v3, hub, holders)
            },
            "/v3lockpb.Lock/Unlock": v3.unary(unlock),
            "/v3electionpb.Election/Campaign": v3.serverStream(isUnary: true) { [unowned self] in
                Contender<CampaignRequest>($0, v3, hub, holders)
            },
            "/v3electionpb.Election/Proclaim": v3.unary(proclaim),
            "/v3electionpb.Election/Leader": v3.unary(leader),
            "/v3electionpb.Election/Observe": v3.serverStream { [unowned v3, hub] in
                LeaderObserver($0, v3, hub)
            },
            "/v3electionpb.Election/Resign": v3.unary(resign),
        ]
    }

    func deliver(_ changes: StateChanges) { hub.deliver(changes) }

    func tick(now: Int64) { hub.tick() }

    private func unlock(
        _ call: any Call, _ request: UnlockRequest, _ caller: Caller
    ) throws(V3Error) {
        let deletion = DeleteRangeRequest(key: request.key)
        write(TxnRequest(success: [.deleteRange(deletion)]), by: caller, for: call)
    }

    private func proclaim(
        _ call: any Call, _ request: ProclaimRequest, _ caller: Caller
    ) throws(V3Error) {
        guard let leader = request.leader else { throw .leaderKeyMissing }
        let put = PutRequest(key: leader.key, value: request.value, lease: leader.lease)
        write(
            TxnRequest(if: leader.key, createdAt: leader.rev, then: .put(put)), by: caller,
            for: call, otherwise: .notElected)
    }

    private func resign(
        _ call: any Call, _ request: ResignRequest, _ caller: Caller
    ) throws(V3Error) {
        guard let leader = request.leader else { throw .leaderKeyMissing }
        write(TxnRequest(deleting: leader.key, createdAt: leader.rev), by: caller, for: call)
    }

    private func leader(
        _ call: any Call, _ request: LeaderRequest, _ caller: Caller
    ) throws(V3Error) {
        let queue = LockQueue(name: request.name)
        v3.read(isSerializable: false, for: call) { [v3] view in
            do throws(V3Error) {
                try view.users.authorize(reading: queue.range, by: caller)
            } catch { return call.finish(error.ofLockService) }
            let header = v3.header(revision: view.keys.revision)
            queue.findFirst(in: view.keys, for: call, on: v3) { first in
                guard let first else { return call.finish(V3Error.noElectedLeader) }
                call.reply(LeaderResponse(header: header, kv: first))
            }
        }
    }

    /// - Parameter otherwise: the error if the comparison fails.
    private func write(
        _ request: TxnRequest, by caller: Caller, for call: any Call, otherwise: V3Error? = nil
    ) {
        call.mayCommit = true
        v3.submit(checking: request, by: caller, for: call) { [v3] result in
            switch result {
            case .failure(let error): call.finish(error.ofLockService)
            case .success(let response):
                if !response.succeeded, let otherwise { return call.finish(otherwise) }
                call.reply(HeaderResponse(header: v3.header(revision: response.header.revision)))
            }
        }
    }
}

extension V3Loop {
    /// Checks the form of a transaction, and proposes it.
    func submit(
        checking request: TxnRequest, by caller: Caller, for call: (any Call)?,
        then: @escaping (Result<TxnResponse, V3Error>) -> Void
    ) {
        do { try RequestCheck.check(request, operationsMax: .max) } catch {
            return then(.failure(error))
        }
        submit(.txn(request), by: caller, for: call) { result in
            then(
                result.flatMap {
                    if case .txn(let response) = $0 {
                        .success(response)
                    } else {
                        .failure(.unexpectedResult)
                    }
                })
        }
    }
}

extension TxnRequest {
    /// A key that does not exist was created at revision 0.
    init(if key: [UInt8], createdAt revision: Int64, then operation: RequestOp) {
        self.init(
            compare: [Compare(target: .create, key: key, operand: .createRevision(revision))],
            success: [operation])
    }

    init(deleting key: [UInt8], createdAt revision: Int64) {
        self.init(if: key, createdAt: revision, then: .deleteRange(DeleteRangeRequest(key: key)))
    }
}

extension V3Error {
    static let leaderKeyMissing = V3Error(code: 2, message: "\"leader\" field must be provided")
    static let notElected = V3Error(code: 2, message: "election: not leader")
    static let noElectedLeader = V3Error(code: 2, message: "election: no leader")
    static let lockSessionExpired = V3Error(code: 2, message: "mutex: session is expired")

    /// In etcd these services are clients of `KV`, and its errors lose their codes on the way. Code
    /// 14 stays here, because it sends a client to another member.
    var ofLockService: V3Error { code == 14 ? self : V3Error(code: 2, message: message) }
}

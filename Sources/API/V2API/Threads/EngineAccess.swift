internal import StateMachine
internal import Cluster
internal import MemberEngine
internal import V2Store
internal import Platform
internal import RaftModel

/// The engine as the requests of one event loop see it.
///
///                      direct                      remote
///     used on          the engine's event loop     a client thread
///     state            as it is                    as it was published last
///     requests         go to the engine at once    go with the next batch (`RemoteEngine`)
///
/// Methods that return an optional give nil if the answer comes later, through
/// `ClientServer.receive`.
enum EngineAccess {
    case direct(Engine, MemberPages)
    case remote(RemoteEngine)

    // MARK: - State

    var tree: Tree {
        switch self {
        case .direct(let engine, _): engine.state.v2Store.tree
        case .remote(let remote): remote.state.tree
        }
    }

    var appliedAt: AppliedAt {
        switch self {
        case .direct(let engine, _): engine.appliedAt
        case .remote(let remote): remote.state.appliedAt
        }
    }

    /// Whether plain reads may be answered, by a store that has come to `storeIndex`.
    func isReadable(at storeIndex: UInt64 = 0) -> Bool {
        switch self {
        case .direct(let engine, _): engine.isReadable(at: storeIndex)
        case .remote(let remote):
            remote.state.isReadable && remote.state.tree.index >= storeIndex
        }
    }

    /// Changes with users, roles and the switch of auth.
    var authRevision: UInt64 {
        switch self {
        case .direct(let engine, _): engine.authRevision
        case .remote(let remote): remote.state.authRevision
        }
    }

    /// In Unix nanoseconds.
    var clusterTime: Int64 {
        switch self {
        case .direct(let engine, _):
            engine.advance()
            return engine.clusterTime
        case .remote(let remote):
            return MachineClock.sinceBootNanoseconds &+ remote.state.clockOffset
        }
    }

    var wallOffset: Int64 {
        switch self {
        case .direct(let engine, _): engine.wallOffset
        case .remote(let remote): remote.state.wallOffset
        }
    }

    var clusterVersion: SemanticVersion? {
        switch self {
        case .direct(let engine, _): engine.clusterVersion
        case .remote(let remote): remote.state.clusterVersion
        }
    }

    var membership: Membership {
        switch self {
        case .direct(let engine, _): engine.membership
        case .remote(let remote): remote.state.membership
        }
    }

    var leader: MemberID {
        switch self {
        case .direct(let engine, _): engine.leader
        case .remote(let remote): remote.state.leader
        }
    }

    // MARK: - Requests

    /// - Parameter lifetime: nanoseconds from now; nil: for ever.
    func propose(_ command: RequestView, lifetime: Int64?, ticket: Ticket) {
        let proposal = Proposal(.v2(command), timeToLive: lifetime)
        switch self {
        case .direct(let engine, _):
            // The engine's clock may stand where it stood before the process did.
            if lifetime != nil { engine.advance() }
            engine.propose(proposal, ticket: ticket)
        case .remote(let remote):
            remote.ask(.write(ticket, proposal.detached()))
        }
    }

    func propose(_ change: ConfChange, isForced: Bool, ticket: Ticket) {
        switch self {
        case .direct(let engine, _): engine.propose(change, isForced: isForced, ticket: ticket)
        case .remote(let remote): remote.ask(.changeMembers(ticket, change, isForced: isForced))
        }
    }

    func readLinearizably(ticket: Ticket) {
        switch self {
        case .direct(let engine, _): engine.readLinearizably(ticket: ticket)
        case .remote(let remote): remote.ask(.readLinearizably(ticket))
        }
    }

    func whenReadable(at storeIndex: UInt64 = 0, ticket: Ticket) {
        switch self {
        case .direct(let engine, _): engine.whenReadable(at: storeIndex, ticket: ticket)
        case .remote(let remote): remote.ask(.waitUntilReadable(ticket, storeIndex: storeIndex))
        }
    }

    func watch(_ query: WatchQuery, ticket: Ticket, watchersMax: Int) -> WatchReply? {
        switch self {
        case .direct(let engine, _):
            return engine.register(query, ticket: ticket, watchersMax: watchersMax)
        case .remote(let remote):
            remote.ask(.watch(ticket, query))
            return nil
        }
    }

    func cancelWatch(ticket: Ticket) {
        switch self {
        case .direct(let engine, _): engine.state.v2Store.cancelWatch(ticket.watcher)
        case .remote(let remote): remote.ask(.cancelWatch(ticket))
        }
    }

    func page(_ endpoint: Endpoint, ticket: Ticket, _ meter: RequestMeter) -> PageReply? {
        switch self {
        case .direct(_, let pages): return pages.page(endpoint, meter)
        case .remote(let remote):
            remote.ask(.page(ticket, endpoint))
            return nil
        }
    }

    func countGet(isFound: Bool) {
        switch self {
        case .direct(let engine, _):
            engine.state.v2Store.countGets(found: isFound)
        case .remote(let remote): remote.activity.countGet(isFound: isFound)
        }
    }
}

extension Engine {
    /// Tells the engine the time, which otherwise is that of its last turn.
    func advance() {
        advance(monotonic: MachineClock.sinceBootNanoseconds, wall: WallClock.unixNanoseconds)
    }
}

internal import MemberEngine
internal import NIOCore
internal import Synchronization

/// The engine as a client thread sees it: its state of the last turn, and a mailbox.
///
/// Used on the client thread's event loop.
final class RemoteEngine {
    private(set) var state: PublishedState
    private var stateNumber: UInt64 = 0
    private let publication: StatePublication
    private var requests: [EngineRequest] = []
    private let mailbox: Mailbox<[EngineRequest]>
    private let wakeEngine: @Sendable () -> Void
    let activity: ClientActivity

    /// - Parameters:
    ///   - publication: must already hold a state.
    ///   - mailbox: carries requests from all client threads to the engine.
    ///   - wakeEngine: makes the engine's thread check the mailbox.
    init(
        _ state: PublishedState, _ publication: StatePublication,
        _ mailbox: Mailbox<[EngineRequest]>, _ activity: ClientActivity,
        wakeEngine: @escaping @Sendable () -> Void
    ) {
        (self.state, self.publication, self.mailbox) = (state, publication, mailbox)
        (self.activity, self.wakeEngine) = (activity, wakeEngine)
    }

    /// Loads the newest state. Costs one atomic load if the state is unchanged.
    func refresh() { publication.refresh(&state, &stateNumber) }

    func ask(_ request: EngineRequest) { requests.append(request) }

    /// Sends the requests queued since the last call.
    func handOver() {
        guard !requests.isEmpty else { return }
        let batch = requests
        requests = []
        if mailbox.put(batch) { wakeEngine() }
    }
}

/// Counts the requests that bypass the engine, for the engine's thread to read.
///
/// Each client thread is the only writer of its own instance, so an increment is a load and a
/// store.
final class ClientActivity: Sendable {
    struct Counts: Equatable {
        var requests: UInt64 = 0
        var getsFound: UInt64 = 0
        var getsMissing: UInt64 = 0
    }

    private let requests = Atomic<UInt64>(0)
    private let getsFound = Atomic<UInt64>(0)
    private let getsMissing = Atomic<UInt64>(0)

    func countRequest() { Self.increment(requests) }

    func countGet(isFound: Bool) {
        if isFound { Self.increment(getsFound) } else { Self.increment(getsMissing) }
    }

    private static func increment(_ counter: borrowing Atomic<UInt64>) {
        counter.store(counter.load(ordering: .relaxed) &+ 1, ordering: .relaxed)
    }

    /// Safe to read from any thread.
    var counts: Counts {
        Counts(
            requests: requests.load(ordering: .relaxed),
            getsFound: getsFound.load(ordering: .relaxed),
            getsMissing: getsMissing.load(ordering: .relaxed))
    }
}

internal import ClientPort
internal import MemberEngine
internal import StateMachine
internal import Synchronization
internal import V2Store

/// Counts the plain GETs of one event loop for the store's statistics.
enum ReadCounter {
    case local(Store)
    /// A client thread must not change the store, so `RemoteReads` collects its counts.
    case remote(found: ThreadCounter, missing: ThreadCounter)

    /// - Parameter engine: nil on a client thread.
    init(_ engine: Engine?) {
        self =
            engine.map { .local($0.state.v2Store) }
            ?? .remote(found: ThreadCounter(), missing: ThreadCounter())
    }

    func count(isFound: Bool) {
        switch self {
        case .local(let store): store.countGets(found: isFound)
        case .remote(let found, let missing): (isFound ? found : missing).increment()
        }
    }
}

/// Passes the counts of all client threads to the store.
final class RemoteReads: Sendable {
    private struct Source {
        let counter: ThreadCounter
        let isFound: Bool
        var reported: UInt64 = 0
    }

    private let sources = Mutex<[Source]>([])

    func add(_ counter: ReadCounter) {
        guard case .remote(let found, let missing) = counter else { return }
        let new = [Source(counter: found, isFound: true), Source(counter: missing, isFound: false)]
        sources.withLock { $0 += new }
    }

    /// Adds the reads since the last call to the statistics. Called on the engine's event loop.
    func report(to engine: Engine) {
        sources.withLock { sources in
            for (index, source) in sources.enumerated() {
                let count = source.counter.value
                engine.state.v2Store.countGets(count - source.reported, found: source.isFound)
                sources[index].reported = count
            }
        }
    }
}

internal import ClientPort
internal import MemberEngine
internal import StateMachine
internal import V2Store

/// Selects the events that a watch receives.
struct WatchQuery: Sendable {
    /// The store's path.
    var path: [UInt8]
    var isRecursive: Bool
    var isStream: Bool
    /// The first index of interest; 0 for the store's next index.
    var sinceIndex: UInt64
    /// Whether the head of the answer says if events from the history follow.
    var asksHasPast: Bool
    /// The feed that gets a stream's events.
    var feed: WatchID?
    /// Whether a stream has received one part of the history and requests the next.
    var isContinued = false
}

/// The result of starting or continuing a watch.
typealias WatchReply = Result<StartedWatch, WatchError>

struct StartedWatch: Sendable {
    var start: WatchStart
    var storeIndex: UInt64
    var appliedAt: AppliedAt
}

enum WatchError: Error {
    case store(StoreError)
    /// The `--max-watchers` limit is reached.
    case tooMany
}

extension Engine {
    /// Registers a watch. No event is lost or duplicated, because only this thread changes the
    /// store.
    func register(_ query: WatchQuery, as id: WatchID, watchersMax: Int) -> WatchReply {
        if query.isContinued { state.v2Store.cancelWatch(WatcherID(id.rawValue)) }
        guard query.isContinued || state.v2Store.watchersCount < watchersMax else {
            return .failure(.tooMany)
        }
        let storeIndex = state.v2Store.currentIndex
        do throws(StoreError) {
            let start = try query.path.withUnsafeBufferPointer { path throws(StoreError) in
                try state.v2Store.watch(
                    UnsafeRawBufferPointer(path), as: WatcherID(id.rawValue),
                    isRecursive: query.isRecursive, isStream: query.isStream,
                    feed: query.feed.map { WatcherID($0.rawValue) }, sinceIndex: query.sinceIndex,
                    pastBytesMax: EventBlock.bytesMax)
            }
            return .success(
                StartedWatch(start: start, storeIndex: storeIndex, appliedAt: appliedAt))
        } catch {
            return .failure(.store(error))
        }
    }

    func cancelWatch(_ id: WatchID) { state.v2Store.cancelWatch(WatcherID(id.rawValue)) }
}

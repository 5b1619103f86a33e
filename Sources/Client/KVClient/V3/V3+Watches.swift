internal import V3Model

extension KVClient.V3 {
    /// Reports the changes of keys, in order and each once.
    ///
    /// After a lost connection or leader the watch resumes where it stopped, on another member if
    /// necessary. It ends when its task is cancelled. It throws if the cluster refuses it, or if no
    /// member can serve it when it starts.
    ///
    /// - Parameters:
    ///   - revision: the watch reports the changes after this one. Pass the ``GetResult/revision``
    ///     of a read to miss nothing. If nil, it reports those after its connection.
    ///   - withPrevious: whether each change has the version that it has replaced.
    public func watch(_ keys: Keys, after revision: Int64? = nil, withPrevious: Bool = false)
        -> Watch
    {
        // Reports of progress keep the start of an idle watch ahead of compactions.
        let request = WatchCreateRequest(
            key: keys.range.key, rangeEnd: keys.range.end,
            startRevision: revision.map { min(max($0, 0), .max - 1) + 1 } ?? 0,
            progressNotify: true,
            prevKv: withPrevious)
        return Watch(client: self, request: request)
    }

    /// A put or a deletion of one key.
    public struct Change: Equatable, Sendable {
        public let key: Bytes
        public let revision: Int64
        /// The new version; nil if the key was deleted.
        public let current: KeyValue?
        /// The version before, if it was asked for and the history has one.
        public let previous: KeyValue?
    }

    public enum WatchEvent: Equatable, Sendable {
        /// One or more changes. Those of one revision always come together.
        case changes([Change])
        /// A compaction has dropped changes that were not reported. Read the keys again. The watch
        /// continues with the changes after the revision `through`.
        case missed(through: Int64)
    }

    /// The changes of a range of keys.
    public struct Watch: AsyncSequence, Sendable {
        public typealias Element = WatchEvent
        public typealias Failure = V3ClientError

        let client: KVClient.V3
        let request: WatchCreateRequest

        public func makeAsyncIterator() -> AsyncIterator {
            AsyncIterator(watch: ResumingWatch(client, request))
        }

        public struct AsyncIterator: AsyncIteratorProtocol {
            public typealias Failure = V3ClientError

            var watch: ResumingWatch

            public mutating func next() async throws(V3ClientError) -> WatchEvent? {
                while !Task.isCancelled {
                    do {
                        if let event = WatchEvent(try await watch.next()) { return event }
                    } catch {
                        guard error == .cancelled else { throw error }
                        break
                    }
                }
                return nil
            }
        }
    }
}

extension KVClient.V3.WatchEvent {
    /// nil for an answer that reports only a creation or progress.
    init?(_ response: WatchResponse) {
        typealias V3 = KVClient.V3
        let changes = response.events.map { event in
            V3.Change(
                key: V3.Bytes(event.kv.key), revision: event.kv.modRevision,
                current: event.kind == .put ? V3.KeyValue(event.kv) : nil,
                previous: event.prevKv.map(V3.KeyValue.init))
        }
        guard response.canceled || !changes.isEmpty else { return nil }
        self =
            response.canceled ? .missed(through: response.compactRevision - 1) : .changes(changes)
    }
}

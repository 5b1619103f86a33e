/// An event that a ``Watch`` reports.
public enum WatchEvent: Equatable, Sendable {
    /// A key or a directory was written or removed.
    case change(KeysResponse)
    /// Changes may have been missed, because the store's history no longer has them. Read the
    /// watched keys again. The watch continues with the changes after the index `through`.
    case missed(through: UInt64)
}

extension KVClient {
    /// Reports the changes of a key, or of everything below a directory, in order and each once.
    ///
    /// After a lost connection the watch resumes where it stopped, on another member if necessary.
    /// It ends when its task is cancelled. It throws if the cluster refuses it, or if no member is
    /// reachable when it starts.
    ///
    /// - Parameter index: the watch reports changes after this index, starting with the store's
    ///   history. Pass the ``KeysResponse/storeIndex`` of a read to miss nothing. If nil, the watch
    ///   reports only future changes.
    public func watch(_ key: String, recursive: Bool = false, after index: UInt64? = nil) -> Watch {
        Watch(client: self, key: key, isRecursive: recursive, after: index)
    }
}

extension KVClient {
    /// The changes of a key or a directory.
    public struct Watch: AsyncSequence, Sendable {
        public typealias Element = WatchEvent
        public typealias Failure = KVClientError

        let client: KVClient
        package let key: String
        let isRecursive: Bool
        let after: UInt64?

        public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(self) }

        /// Streams omit the names below the watched key that begin with `_`. Polls of the history
        /// return them.
        private func hides(_ changed: String) -> Bool {
            let slash = UInt8(ascii: "/")
            return changed.utf8.split(separator: slash)
                .dropFirst(key.utf8.split(separator: slash).count)
                .contains { $0.first == UInt8(ascii: "_") }
        }

        /// Yields events from the history, then live events.
        ///
        ///     history   ──▶ events up to `gapEnd`, one request each      (etcd only)
        ///     stream    ──▶ events after `gapEnd`
        ///
        /// kvd's stream includes the history. etcd's stream stalls after the first event from the
        /// history. With etcd the stream is therefore opened without an index, and long polls fill
        /// the gap before its start. Behind a proxy that buffers the stream, such as etcd's own,
        /// all events come from long polls.
        public struct AsyncIterator: AsyncIteratorProtocol {
            private let watch: Watch
            /// All events up to this index have been reported; nil if the start is not yet known.
            private var reported: UInt64?
            private var stream: EventStream?
            /// The index at which the stream begins; nil if no earlier history remains to be read.
            private var gapEnd: UInt64?
            private var hasConnected = false
            private var pause = Duration.zero

            public typealias Failure = KVClientError

            init(_ watch: Watch) {
                self.watch = watch
                reported = watch.after
            }

            public mutating func next() async throws(KVClientError) -> WatchEvent? {
                while !Task.isCancelled {
                    do throws(WatchInterruption) {
                        return .change(try await nextChange())
                    } catch {
                        stream = nil
                        switch error {
                        case .cancelled: return nil
                        case .refused(let reason): throw reason
                        case .cleared(let index):
                            reported = index
                            return .missed(through: index)
                        case .lost(let reason):
                            // On the first attempt, a wrong address is more likely than a restart
                            // of the cluster.
                            guard hasConnected else { throw reason }
                            try? await Task.sleep(for: pause)
                            pause = Swift.min(Swift.max(pause * 2, .milliseconds(20)), .seconds(1))
                        }
                    }
                }
                return nil
            }

            private mutating func nextChange() async throws(WatchInterruption) -> KeysResponse {
                if stream == nil { try await connect() }
                if let past = try await nextFromGap() { return report(past) }
                while let change = try await stream?.next() {
                    if change.node.modifiedIndex > reported ?? 0 { return report(change) }
                }
                throw .lost(.unreachable([]))
            }

            private mutating func connect() async throws(WatchInterruption) {
                let opened = try await EventStream.open(watch, after: reported)
                hasConnected = true
                gapEnd = opened.skipsHistory ? opened.beginning : nil
                if opened.isHeldBack { gapEnd = .max }
                reported = reported ?? opened.beginning
                // The watch of a quiet key would otherwise fall out of the history.
                if opened.hasNoPast { reported = Swift.max(reported ?? 0, opened.beginning) }
                stream = opened
            }

            /// The next event from before the stream's beginning; nil if there is none.
            private mutating func nextFromGap() async throws(WatchInterruption) -> KeysResponse? {
                while let end = gapEnd, let after = reported, after < end,
                    let past = try await stream?.poll(watch, after: after)
                {
                    // The gap has no more events. The stream also delivers this one.
                    guard past.node.modifiedIndex <= end else { break }
                    guard watch.hides(past.node.key) else { return past }
                    reported = Swift.max(past.node.modifiedIndex, after + 1)
                }
                gapEnd = nil
                return nil
            }

            private mutating func report(_ change: KeysResponse) -> KeysResponse {
                reported = change.node.modifiedIndex
                pause = .zero
                return change
            }
        }
    }
}

/// The reason why a watch was interrupted.
enum WatchInterruption: Error {
    /// The watch can resume on another connection.
    case lost(KVClientError)
    /// The history no longer reaches back to the resume point. `index` is the store's index.
    case cleared(index: UInt64)
    case refused(KVClientError)
    case cancelled

    init(_ error: KVClientError) {
        switch error {
        case .etcd(let refusal) where refusal.code == .eventIndexCleared:
            self = .cleared(index: refusal.index)
        case .etcd(let refusal) where refusal.code.rawValue >= 300: self = .lost(error)
        case .etcd, .configuration, .notEtcd: self = .refused(error)
        case .refused(let status, _): self = status >= 500 ? .lost(error) : .refused(error)
        case .unreachable, .outcomeUnknown: self = .lost(error)
        case .cancelled: self = .cancelled
        }
    }
}

/// The whole store at one index, without watchers. It is made in O(1) and does not change, so a
/// snapshot can be written from it on any thread.
package struct StoreImage: Sendable {
    package let tree: Tree
    package let history: EventHistory
    /// A snapshot contains only its `counters`.
    package let statistics: StoreStatistics
    /// The nodes that expire; nil if they were not searched yet.
    var queue: ExpiryQueue?

    package var currentIndex: UInt64 { tree.index }

    /// Whether a restore takes no time for the nodes that expire.
    package var isScheduled: Bool { queue != nil }

    /// Searches the nodes that expire, which takes about a second for a million of them. Each gets
    /// a copy of its whole path.
    ///
    /// - Parameter admit: is called with the size of each copy before it is made.
    package mutating func scheduleExpiry<Failure>(
        _ admit: (_ bytes: Int) throws(Failure) -> Void
    ) throws(Failure) {
        if queue == nil { queue = try ExpiryQueue(scheduling: walk(), admit) }
    }

    /// Walks through everything below `/`, hidden nodes too. `StoreImageBuilder` accepts the same
    /// steps.
    package func walk() -> NodeWalk {
        Node(item: tree.root).walk(isRecursive: true, skipsHidden: false)
    }
}

extension Store {
    package var image: StoreImage {
        StoreImage(
            tree: tree, history: history, statistics: statistics,
            // A shared queue would make the store copy its nodes.
            queue: hasExpiringNodes ? nil : ExpiryQueue())
    }

    /// Makes a store from `image`. The history is cut to the limits in `options`.
    package convenience init(restoring image: StoreImage, options: Options = Options()) {
        self.init(options: options)
        restore(image)
    }

    /// Replaces the whole content by `image`. The engine needs one that `isScheduled`.
    ///
    /// Watchers get the events between the two states from the image's history and stay registered.
    /// Those that may miss an event are cancelled and returned. The caller ends their responses,
    /// and their clients watch again.
    ///
    /// - Parameter isContinuation: whether the image is a later state of the same cluster. If not,
    ///   all watchers are cancelled.
    @discardableResult
    package func restore(_ image: StoreImage, isContinuation: Bool = true) -> [WatcherID] {
        let seen = currentIndex
        removedContent = RemovedContent(queue: exchange(&queue, with: ExpiryQueue()))
        removedContent.add(tree.root)
        tree = image.tree
        counters = image.statistics
        history = EventHistory(
            eventsMax: options.historyEventsMax, bytesMax: options.historyBytesMax,
            lastIndex: image.history.oldestIndex - 1)
        history.dropped = image.history.dropped.limited(toKeys: options.historyKeysMax)
        var index = image.history.oldestIndex
        while let event = image.history[index] {
            history.append(event)
            index += 1
        }
        queue = image.queue ?? ExpiryQueue(scheduling: image.walk()) { _ in }
        guard isContinuation, currentIndex >= seen else { return hub.cancelAll() }
        return catchUpWatchers(since: seen + 1)
    }

    /// Empties a directory without an event or a new index. `restore` must come before any write.
    package func dropContent(of path: UnsafeRawBufferPointer) {
        removedContent = RemovedContent(queue: exchange(&queue, with: ExpiryQueue()))
        if let directory = tree.empty(path) { removedContent.add(directory) }
    }

    private func catchUpWatchers(since next: UInt64) -> [WatcherID] {
        let lost = hub.cancel { path, isRecursive, since in
            let since = max(since, next)
            return since < history.oldestIndex
                && history.dropped.mayConcern(path, isRecursive: isRecursive, since: since)
        }
        var index = max(next, history.oldestIndex)
        while hub.count > 0, let event = history[index] {
            if !event.isRefresh { hub.notifyOfPast(event) }
            index += 1
        }
        return lost
    }
}

extension ExpiryQueue {
    /// Schedules every node of a tree that expires.
    fileprivate init<Failure>(
        scheduling walk: NodeWalk, _ admit: (_ bytes: Int) throws(Failure) -> Void
    ) throws(Failure) {
        var walk = walk
        var path: [UInt8] = []
        self.init()
        func schedule(_ node: Node, in queue: inout ExpiryQueue) throws(Failure) {
            guard node.expiration != 0 else { return }
            try admit(MemoryLayout<Int64>.size + path.count)
            path.withUnsafeBytes { queue.insert(node.expiration, $0) }
        }
        func push(_ node: Node) {
            path.append(StorePath.slash)
            node.withName { path.append(contentsOf: $0) }
        }
        func pop() {
            while let last = path.popLast(), last != StorePath.slash {}
        }
        while let step = walk.next() {
            switch step {
            case .file(let file):
                if file.expiration == 0 { continue }
                push(file)
                try schedule(file, in: &self)
                pop()
            case .open(let directory):
                push(directory)
                try schedule(directory, in: &self)
            case .close:
                pop()
            }
        }
    }
}

/// The whole store at one index, without watchers. It is made in O(1) and does not change, so a
/// snapshot can be written from it on any thread.
package struct StoreImage: Sendable {
    package let tree: Tree
    package let history: EventHistory
    /// A snapshot contains only its `counters`.
    package let statistics: StoreStatistics
    /// If false, no node has an expiration, and a restore need not search for them.
    let hasExpiring: Bool

    package var currentIndex: UInt64 { tree.index }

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
            hasExpiring: hasExpiringNodes)
    }

    /// Makes a store from `image`. The history is cut to the limits in `options`.
    package convenience init(restoring image: StoreImage, options: Options = Options()) {
        self.init(options: options)
        restore(image)
    }

    /// Replaces the whole content by `image`.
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
        removedContent = RemovedContent()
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
        queue = image.hasExpiring ? ExpiryQueue(scheduling: image.walk()) : ExpiryQueue()
        guard isContinuation, currentIndex >= seen else { return hub.cancelAll() }
        return catchUpWatchers(since: seen + 1)
    }

    /// Empties a directory without an event or a new index. `restore` must come before any write.
    package func dropContent(of path: UnsafeRawBufferPointer) {
        (removedContent, queue) = (RemovedContent(), ExpiryQueue())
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
    fileprivate init(scheduling walk: NodeWalk) {
        var walk = walk
        var path: [UInt8] = []
        self.init()
        func schedule(_ node: Node, in queue: inout ExpiryQueue) {
            guard node.expiration != 0 else { return }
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
                schedule(file, in: &self)
                pop()
            case .open(let directory):
                push(directory)
                schedule(directory, in: &self)
            case .close:
                pop()
            }
        }
    }
}

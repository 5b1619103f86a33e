/// The v2 key space of one member: keys, times to live, watchers, event history and statistics.
///
/// The store has no clock, I/O, locks or randomness. One thread applies the commands of the log in
/// order, so every member gets the same state. `now` is a parameter and affects only the `ttl`
/// fields of answers. Keys expire only in `expire(upTo:)`, which the owner calls for each SYNC
/// entry.
///
///     entry ─▶ Command ─▶ Store.apply ─▶ Answer or StoreError       for the client that waits
///                           │   └──────▶ notifications              for watchers
///                           ├─ Tree          Item, TreeNode         the current keys
///                           ├─ EventHistory  Event                  the last events
///                           ├─ ExpiryQueue                          the keys that will expire
///                           └─ WatcherHub    WatchTrie, FeedMembers the watchers
///
/// Reads change nothing. `Store.get` reads on the engine's thread. `Store.tree` is an immutable
/// version that is copied in O(1) and may be read on any thread, for any time. Snapshots are
/// written from a `StoreImage` and read by a `StoreImageBuilder`.
///
/// Keys are *store paths*: `/1/a` stands for the client's `/a`, and `/0/…` holds the cluster's
/// data. Paths and values are bytes. The store copies them, so they need to live only for the call.
///
/// After each command the owner has to
/// 1. deliver `takeNotifications()` if `hasNotifications`,
/// 2. free `takeRemovedContent()` on another thread if `hasRemovedContent`.
///
/// Start reading at `Store.apply` (`Command.swift`) and `Store+Writes.swift`. `TreeNode.swift` and
/// `Item.swift` explain the layout in memory.
package final class Store {
    package struct Options: Sendable {
        /// The number of events kept for watchers that start at a past index. etcd keeps 1000.
        package var historyEventsMax = 100_000
        /// The memory that these events may use.
        package var historyBytesMax = 96 << 20
        /// The number of keys of each depth that `DroppedEventIndex` remembers, at least.
        package var historyKeysMax = DroppedEventIndex.keysMax

        package init() {}
    }

    package private(set) var options: Options
    // Checks of exclusive access would cost a tenth of a write's time. One thread uses the store,
    // and no method calls back into it.

    /// The current version. Copy it to keep it.
    @exclusivity(unchecked) package internal(set) var tree: Tree
    @exclusivity(unchecked) package internal(set) var history: EventHistory
    @exclusivity(unchecked) var queue = ExpiryQueue()
    @exclusivity(unchecked) var hub = WatcherHub()
    @exclusivity(unchecked) var counters = StoreStatistics()
    @exclusivity(unchecked) var removedContent = RemovedContent()

    /// The store of a new cluster: `/`, `/0` and `/1`, at index 0.
    package init(options: Options = Options()) {
        self.options = options
        tree = Tree()
        history = EventHistory(
            eventsMax: options.historyEventsMax, bytesMax: options.historyBytesMax,
            keysMax: options.historyKeysMax, lastIndex: 0)
    }

    /// The index of the last successful write (`X-Etcd-Index`).
    package var currentIndex: UInt64 { tree.index }

    package var watchersCount: Int { hub.count }

    /// Whether a node may expire. Also true while the queue has entries of removed nodes.
    package var hasExpiringNodes: Bool { queue.count > 0 }

    package var statistics: StoreStatistics {
        var statistics = counters
        statistics.watchers = UInt64(watchersCount)
        return statistics
    }

    /// Changes `Options.historyBytesMax`, and drops the events that exceed it.
    package func limitHistory(toBytes bytesMax: Int) {
        options.historyBytesMax = max(1, bytesMax)
        history.limit(toBytes: options.historyBytesMax)
    }

    // MARK: - Reads

    /// Returns the node at `path` and counts the read.
    ///
    /// Throws `keyNotFound` or `notDirectory`.
    package func get(_ path: UnsafeRawBufferPointer) throws(StoreError) -> Node {
        try get(path, in: tree)
    }

    /// Reads an earlier version.
    @inline(__always)
    package func get(
        _ path: UnsafeRawBufferPointer, in tree: borrowing Tree
    ) throws(StoreError) -> Node {
        do throws(StoreError) {
            let node = try tree.node(at: path)
            counters.getsSuccess += 1
            return node
        } catch {
            counters.getsFail += 1
            throw error
        }
    }

    /// Counts reads made on copies of `tree`.
    package func countGets(_ count: UInt64 = 1, found: Bool) {
        if found { counters.getsSuccess += count } else { counters.getsFail += count }
    }

    // MARK: - Work for the owner

    package var hasNotifications: Bool { !hub.notifications.isEmpty }

    /// Returns the events for watchers since the last call, in order. Their one-shot watchers are
    /// not registered any more.
    package func takeNotifications() -> [Notification] {
        let notifications = hub.notifications
        hub.notifications = []
        return notifications
    }

    package var hasRemovedContent: Bool { !removedContent.isEmpty }

    /// Returns the content of directories that were removed since the last call. Free it on another
    /// thread, because a million nodes take about 100 ms. The next command that removes a directory
    /// frees any content that is left.
    package func takeRemovedContent() -> RemovedContent {
        let content = removedContent
        removedContent = RemovedContent()
        return content
    }
}

/// The content of removed directories, which may take long to free.
package struct RemovedContent: @unchecked Sendable {
    private var directories: [Item] = []
    let queue: ExpiryQueue

    /// - Parameter queue: of a store whose whole content is removed.
    init(queue: ExpiryQueue = ExpiryQueue()) { self.queue = queue }

    /// Ignores directories that are freed quickly: few files and no directories.
    mutating func add(_ directory: Item) {
        guard let content = directory.children, !content.isSmall else { return }
        directories.append(directory)
    }

    package var isEmpty: Bool { directories.isEmpty && queue.count == 0 }
}

extension TreeNode {
    fileprivate var isSmall: Bool {
        isLeaf && !(0..<count).contains { items[$0].isDirectory }
    }
}

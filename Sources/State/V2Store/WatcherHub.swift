/// Identifies a watcher. The caller chooses it.
package struct WatcherID: RawRepresentable, Hashable, Sendable {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// An event for one watcher or feed. All watchers of an event share the `Event`.
package struct Notification: Sendable {
    package let watcher: WatcherID
    package let event: Event
}

/// Holds all watchers, and finds those that must get an event.
///
/// The watched paths form a trie of path components. The search for an event follows the key's
/// components and stops where nothing deeper is watched. Only the removal of a directory looks
/// below its key, at the watched paths there.
struct WatcherHub {
    private struct Watcher {
        let id: WatcherID
        let isRecursive: Bool
        let isStream: Bool
        let sinceIndex: UInt64
    }

    private struct Location {
        var node: WatchTrie.NodeID
        /// The position in the node's list of watchers.
        var slot: Int
    }

    private var trie = WatchTrie()
    /// The watchers of each node of the trie.
    private var watchers: [[Watcher]] = [[]]
    private var locations: [WatcherID: Location] = [:]
    private var feeds = FeedMembers()
    /// Events for watchers in the order of the events, until the owner takes them.
    var notifications: [Notification] = []

    /// Counts the members of a feed, and not the feed.
    var count: Int { locations.count - feeds.feedCount + feeds.members.count }

    mutating func register(
        _ id: WatcherID, path: UnsafeRawBufferPointer, isRecursive: Bool, isStream: Bool,
        sinceIndex: UInt64
    ) {
        precondition(locations[id] == nil, "each watcher has its own id")
        let node = trie.makeNode(for: path)
        if watchers.count < trie.nodeCount {
            watchers += Array(repeating: [], count: trie.nodeCount - watchers.count)
        }
        locations[id] = Location(node: node, slot: watchers[node].count)
        watchers[node].append(
            Watcher(id: id, isRecursive: isRecursive, isStream: isStream, sinceIndex: sinceIndex))
    }

    /// Adds a stream to a feed. All members of a feed must have the same path and `isRecursive`.
    mutating func join(
        _ feed: WatcherID, as id: WatcherID, path: UnsafeRawBufferPointer, isRecursive: Bool,
        sinceIndex: UInt64
    ) {
        guard feeds.add(.init(feed: feed, sinceIndex: sinceIndex), as: id) else { return }
        register(feed, path: path, isRecursive: isRecursive, isStream: true, sinceIndex: 0)
    }

    /// Returns false if there is no such watcher.
    mutating func cancel(_ id: WatcherID) -> Bool {
        if let (feed, wasLast) = feeds.remove(id) { return !wasLast || cancel(feed) }
        guard let location = locations[id] else { return false }
        remove(at: location.slot, of: location.node)
        trie.prune(location.node) { [watchers] in watchers[$0].isEmpty }
        return true
    }

    /// Removes and returns the chosen members of feeds.
    mutating func cancelFeedMembers(where isChosen: (WatcherID) -> Bool) -> [WatcherID] {
        let ids = feeds.members.keys.filter(isChosen)
        for id in ids { _ = cancel(id) }
        return ids
    }

    /// Removes and returns all watchers, in ascending order.
    mutating func cancelAll() -> [WatcherID] {
        let ids = locations.keys.filter { !feeds.isFeed($0) } + feeds.members.keys
        feeds = FeedMembers()
        trie = WatchTrie()
        watchers = [[]]
        locations = [:]
        return ids.sorted { $0.rawValue < $1.rawValue }
    }

    /// Removes and returns the watchers for which `isLost` is true, in ascending order.
    mutating func cancel(
        where isLost: (_ path: UnsafeRawBufferPointer, _ isRecursive: Bool, _ since: UInt64) -> Bool
    ) -> [WatcherID] {
        var lost: [WatcherID] = []
        let members = Dictionary(grouping: feeds.members, by: \.value.feed)
        for node in watchers.indices where !watchers[node].isEmpty {
            trie.path(of: node).withUnsafeBytes { path in
                for watcher in watchers[node]
                where isLost(path, watcher.isRecursive, watcher.sinceIndex) {
                    guard feeds.isFeed(watcher.id) else {
                        lost.append(watcher.id)
                        continue
                    }
                    for (id, member) in members[watcher.id] ?? []
                    where isLost(path, watcher.isRecursive, member.sinceIndex) {
                        lost.append(id)
                    }
                }
            }
        }
        for id in lost { _ = cancel(id) }
        return lost.sorted { $0.rawValue < $1.rawValue }
    }

    /// Removes a watcher. The last one of the list moves into its slot.
    private mutating func remove(at slot: Int, of node: WatchTrie.NodeID) {
        let id = watchers[node][slot].id
        locations[id] = nil
        let last = watchers[node].removeLast()
        if last.id != id {
            watchers[node][slot] = last
            locations[last.id] = Location(node: node, slot: slot)
        }
        // Node ids are reused, so in time each could keep the list of a crowd.
        if watchers[node].isEmpty, watchers[node].capacity > 64 { watchers[node] = [] }
    }

    // MARK: - Events

    /// Finds the watchers of `event`.
    ///
    /// - Parameter removed: the removed directory with its content.
    mutating func notify(_ event: Event, removed: Item?) {
        notifyAll(event) { hub, node in
            if let removed, event.removesDirectory { hub.notifyBelow(node, event, removed) }
        }
    }

    /// Finds the watchers of an event from the history. If it removed a directory, the content is
    /// unknown, so all watchers below the directory get the event.
    mutating func notifyOfPast(_ event: Event) {
        notifyAll(event) { hub, node in
            if event.removesDirectory { hub.notifyAllBelow(node, event) }
        }
    }

    @inline(__always)
    private mutating func notifyAll(
        _ event: Event, notifyBelow: (inout WatcherHub, WatchTrie.NodeID) -> Void
    ) {
        if locations.isEmpty { return }
        let key = event.key
        let hiddenStart = Self.lastHiddenStart(key)
        var components = PathComponents(key)
        var node = WatchTrie.root
        while true {
            let end = components.end
            guard let component = components.next() else { break }
            // Recursive watchers above the key get the event unless a component between is hidden.
            if hiddenStart <= end {
                notifyWatchers(at: node, event) { $0.isRecursive }
            }
            let next = trie.child(component, of: node)
            trie.prune(node) { [watchers] in watchers[$0].isEmpty }
            guard let next else { return }
            node = next
        }
        notifyBelow(&self, node)
        notifyWatchers(at: node, event) { _ in true }
        trie.prune(node) { [watchers] in watchers[$0].isEmpty }
    }

    /// Whether `key` is hidden from a recursive watcher of `path`, because a component below `path`
    /// starts with `_`.
    static func hides(_ key: UnsafeRawBufferPointer, from path: UnsafeRawBufferPointer) -> Bool {
        lastHiddenStart(key) > (path.count == 1 ? 0 : path.count)
    }

    /// Returns the start of the last component that begins with `_`, or 0 if there is none.
    private static func lastHiddenStart(_ key: UnsafeRawBufferPointer) -> Int {
        var offset = key.count - 1
        while offset > 0 {
            if key[offset] == StorePath.underscore, key[offset - 1] == StorePath.slash {
                return offset
            }
            offset -= 1
        }
        return 0
    }

    /// Notifies the interested watchers of `node`, and removes the one-shot ones.
    private mutating func notifyWatchers(
        at node: WatchTrie.NodeID, _ event: Event, _ isInterested: (Watcher) -> Bool
    ) {
        var slot = 0
        while slot < watchers[node].count {
            let watcher = watchers[node][slot]
            guard watcher.sinceIndex <= event.index, isInterested(watcher) else {
                slot += 1
                continue
            }
            notifications.append(Notification(watcher: watcher.id, event: event))
            if watcher.isStream {
                slot += 1
            } else {
                remove(at: slot, of: node)
            }
        }
    }

    /// Notifies the watchers of every node that was in the removed directory.
    private mutating func notifyBelow(_ top: WatchTrie.NodeID, _ event: Event, _ removed: Item) {
        var pending = [(node: top, directory: removed)]
        var visited: [WatchTrie.NodeID] = []
        while let (node, directory) = pending.popLast() {
            guard let content = directory.children else { continue }
            trie.forEachChild(of: node) { child, name in
                guard let item = content.item(named: name)?.takeUnretainedValue() else { return }
                visited.append(child)
                if item.isDirectory { pending.append((child, item)) }
            }
        }
        notify(visited, event)
    }

    private mutating func notifyAllBelow(_ top: WatchTrie.NodeID, _ event: Event) {
        var visited: [WatchTrie.NodeID] = []
        trie.forEachChild(of: top) { child, _ in visited.append(child) }
        var next = 0
        while next < visited.count {
            trie.forEachChild(of: visited[next]) { child, _ in visited.append(child) }
            next += 1
        }
        notify(visited, event)
    }

    private mutating func notify(_ visited: [WatchTrie.NodeID], _ event: Event) {
        for node in visited { notifyWatchers(at: node, event) { _ in true } }
        // Children come after their parents in `visited`, and must be freed first.
        for node in visited.reversed() {
            trie.prune(node) { [watchers] in watchers[$0].isEmpty }
        }
    }
}

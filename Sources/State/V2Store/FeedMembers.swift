/// The streams that get their events through a feed. A feed is one watcher of the `WatcherHub` that
/// stands for any number of streams with the same path, so an event makes one notification for all.
struct FeedMembers {
    struct Member {
        let feed: WatcherID
        let sinceIndex: UInt64
    }

    private(set) var members: [WatcherID: Member] = [:]
    private var counts: [WatcherID: Int] = [:]

    var feedCount: Int { counts.count }

    func isFeed(_ id: WatcherID) -> Bool { counts[id] != nil }

    /// Returns whether it is the feed's first member.
    mutating func add(_ member: Member, as id: WatcherID) -> Bool {
        let replaced = members.updateValue(member, forKey: id)
        precondition(replaced == nil, "each watcher has its own id")
        counts[member.feed, default: 0] += 1
        return counts[member.feed] == 1
    }

    /// Returns nil if `id` is no member.
    mutating func remove(_ id: WatcherID) -> (feed: WatcherID, wasLast: Bool)? {
        guard let feed = members.removeValue(forKey: id)?.feed else { return nil }
        let left = counts[feed, default: 1] - 1
        counts[feed] = left == 0 ? nil : left
        return (feed, left == 0)
    }
}

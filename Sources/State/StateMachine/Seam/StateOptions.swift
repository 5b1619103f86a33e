package import V2Store

/// The settings of the stores.
package struct StateOptions: Sendable {
    package var v2: Store.Options
    /// etcd 3 raises the TTL of a lease to this when it applies the grant: 1.5 election timeouts,
    /// in whole seconds.
    package var etcdLeaseTTLMin: Int64 = 2
    /// `--max-learners`, which each member of an etcd 3.6 checks when it applies an addition.
    package var etcdLearnersMax = 1

    package init() { v2 = Store.Options() }

    package init(v2: Store.Options) { self.v2 = v2 }

    /// The number of events that are kept for watchers.
    package var historyEventsMax: Int {
        get { v2.historyEventsMax }
        set { v2.historyEventsMax = newValue }
    }

    /// The memory that these events may use. `MemberState.historyBytesMax` changes it later.
    package var historyBytesMax: Int {
        get { v2.historyBytesMax }
        set { v2.historyBytesMax = newValue }
    }
}

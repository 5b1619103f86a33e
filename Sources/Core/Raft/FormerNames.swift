public import RaftModel

/// Earlier names of the public API.
extension Raft {
    public typealias Fact = Event

    @available(*, deprecated, renamed: "needsStateTransfer")
    public var isStateVoid: Bool { needsStateTransfer }

    @available(*, deprecated, renamed: "requestStateTransfer()")
    public mutating func voidState() { requestStateTransfer() }

    @available(*, deprecated, renamed: "setLearners(_:)")
    public mutating func setNonVoters(_ ids: [MemberID]) { setLearners(ids) }
}

extension Raft.Ready {
    @available(*, deprecated, renamed: "events")
    public var facts: [Raft.Event] {
        get { events }
        set { events = newValue }
    }
}

extension Raft.Configuration {
    @available(*, deprecated, renamed: "bufferedBytesMax")
    public var heldBytesMax: Int {
        get { bufferedBytesMax }
        set { bufferedBytesMax = newValue }
    }
}

extension Raft.RestoredState {
    @available(*, deprecated, renamed: "needsStateTransfer")
    public var isStateVoid: Bool {
        get { needsStateTransfer }
        set { needsStateTransfer = newValue }
    }

    @available(
        *, deprecated,
        renamed: "init(hardState:snapshot:entries:isRejoining:needsStateTransfer:)"
    )
    public init(
        hardState: HardState = .empty, snapshot: SnapshotMetadata = SnapshotMetadata(),
        entries: [Entry] = [], isRejoining: Bool = false, isStateVoid: Bool
    ) {
        self.init(
            hardState: hardState, snapshot: snapshot, entries: entries, isRejoining: isRejoining,
            needsStateTransfer: isStateVoid)
    }
}

/// Builds a `StoreImage` from its parts: first the steps of its walk, then the events of its
/// history.
///
///     var builder = StoreImageBuilder()
///     try builder.open(name: …, …)       // a directory; `/` is open from the start
///     try builder.addFile(name: …, …)
///     try builder.close()
///     try builder.endTree()
///     try builder.addEvent(…)            // oldest first, one per index, none missing
///     let image = try builder.finish(currentIndex: …, statistics: …)
///
/// The parts may come from a damaged file or another program. The builder throws `StoreImageError`
/// if they do not form a valid store.
///
/// A builder made by `comparing(with:)` accepts the same steps, but keeps nothing. It also refuses
/// everything that differs from an existing image. This is how a new snapshot is read back without
/// the memory of a second store. It ends with `finishComparison`.
package struct StoreImageBuilder: ~Copyable {
    private var directories: [DirectoryBuilder]
    private var sums = PartialSums()
    private var batch: NodeBatch?
    private var unsettledCount = 0
    private var hasExpiring = false
    private var events: [Event] = []
    private var indices: (first: UInt64, last: UInt64)?
    private var dropped: (records: [DroppedEventIndex.Record], unknownThrough: UInt64)?
    private var stepCount = 0
    /// Set by `endTree`.
    private var tree: Tree?
    /// The image to compare with; nil to build a new one.
    private let original: StoreImage?
    private var shared: SharedFiles?

    /// - Parameter earlier: a tree whose files are used in place of equal new ones.
    package init(sharing earlier: Tree? = nil) {
        self.init(original: nil)
        shared = earlier.map { SharedFiles($0) }
    }

    package static func comparing(with image: StoreImage) -> StoreImageBuilder {
        var builder = StoreImageBuilder(original: image)
        // Only small copies come from the thread's cache. For the others, a thread of low priority
        // would take malloc's lock, and could keep the engine waiting.
        builder.shared = SharedFiles(image.tree, bytesMin: 896)
        return builder
    }

    private init(original: StoreImage?) {
        self.original = original
        let root = Item.directory(
            name: UnsafeRawBufferPointer(start: nil, count: 0),
            Item.Stamp(createdIndex: 0, modifiedIndex: 0))
        directories = [DirectoryBuilder(root, keepsItems: original == nil)]
    }

    /// Starts a directory. Its content follows until `close`.
    package mutating func open(
        name: UnsafeRawBufferPointer, createdIndex: UInt64, modifiedIndex: UInt64,
        expiration: Int64
    ) throws(StoreImageError) {
        try check(name)
        let stamp = Item.Stamp(
            createdIndex: createdIndex, modifiedIndex: modifiedIndex, expiration: expiration)
        let directory = Item.directory(name: name, stamp)
        directories.append(DirectoryBuilder(directory, keepsItems: original == nil))
        take(.init(item: directory, kind: .enter))
        shared?.enter(name)
    }

    /// - Parameter isValueKept: whether `value` stays valid until the open batch has run.
    package mutating func addFile(
        name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, createdIndex: UInt64,
        modifiedIndex: UInt64, expiration: Int64, isValueKept: Bool = false
    ) throws(StoreImageError) {
        try check(name)
        let stamp = Item.Stamp(
            createdIndex: createdIndex, modifiedIndex: modifiedIndex, expiration: expiration)
        let known = shared?.file(name: name, value: value, stamp)
        let isCopiedLater = known == nil && isValueKept
        let file =
            isCopiedLater
            ? .unfilledFile(name: name, valueCount: value.count, stamp)
            : known ?? .file(name: name, value: value, stamp)
        try add(file)
        take(.init(item: file, kind: .file, value: isCopiedLater ? value.baseAddress : nil))
    }

    package mutating func close() throws(StoreImageError) {
        guard directories.count > 1 else { throw StoreImageError(.unbalanced, step: stepCount) }
        let directory = directories.removeLast().finish()
        shared?.leave()
        try add(directory)
        take(.init(item: directory, kind: .leave))
    }

    /// Leaves the copying and hashing of the next nodes to a batch, which another thread can run.
    /// This thread still allocates all memory, so the tree is on one heap.
    package mutating func beginBatch() {
        precondition(batch == nil)
        let path = directories.dropFirst().flatMap { [StorePath.slash] + $0.name }
        batch = NodeBatch(at: path)
        unsettledCount += 1
    }

    /// Returns nil if no batch was begun.
    package mutating func endBatch() -> NodeBatch? { batch.take() }

    /// Takes a batch back after its run. All must come back in their order, before the tree ends
    /// and before a node is added outside of a batch.
    package mutating func settle(_ batch: NodeBatch) {
        sums.append(batch.sums)
        unsettledCount -= 1
    }

    @inline(__always)
    private mutating func take(_ step: NodeBatch.Step) {
        assert(batch != nil || unsettledCount == 0)
        if batch == nil { sums.take(step) } else { batch?.steps.append(step) }
    }

    private mutating func check(_ name: UnsafeRawBufferPointer) throws(StoreImageError) {
        stepCount += 1
        let isEmptyOrDots = name.count <= 2 && name.allSatisfy { $0 == StorePath.dot }
        let isName =
            !isEmptyOrDots && Bytes.firstIndex(of: StorePath.slash, in: name, from: 0) == name.count
        if !isName { throw StoreImageError(.badName, step: stepCount) }
    }

    /// Adds an item to the innermost open directory.
    private mutating func add(_ item: Item) throws(StoreImageError) {
        hasExpiring = hasExpiring || item.expiration != 0
        if !directories[directories.count - 1].add(item) {
            throw StoreImageError(.notSorted, step: stepCount)
        }
    }

    /// Ends the tree. Events may follow.
    package mutating func endTree() throws(StoreImageError) {
        guard directories.count == 1, tree == nil else {
            throw StoreImageError(.unbalanced, step: stepCount)
        }
        precondition(unsettledCount == 0)
        let root = directories[0].finish()
        root.sum = sums.total
        // With equal sums the trees are equal.
        guard original == nil || original?.tree.root.sum == root.sum else {
            throw StoreImageError(.differs, step: stepCount)
        }
        let tree = original?.tree ?? Tree(root: root, index: 0)
        try Self.checkNamespaces(tree, step: stepCount)
        self.tree = tree
    }

    /// The source of an event's node. Events share many nodes with the tree and with each other. A
    /// restored history must share them too, or it would use more memory.
    package enum EventSource {
        case new(EventNode)
        /// The file that the tree has at the event's key.
        case tree
        /// The `node` of an earlier event with this index.
        case event(UInt64)
    }

    /// A node of an event with its value, which is borrowed.
    package struct EventNode {
        package var attributes: NodeAttributes
        package var value: UnsafeRawBufferPointer

        package init(_ attributes: NodeAttributes, value: UnsafeRawBufferPointer) {
            self.attributes = attributes
            self.value = value
        }

        fileprivate func item(name: UnsafeRawBufferPointer) -> Item {
            let stamp = Item.Stamp(
                createdIndex: attributes.createdIndex, modifiedIndex: attributes.modifiedIndex,
                expiration: attributes.expiration)
            return attributes.isDirectory
                ? .directory(name: name, stamp) : .file(name: name, value: value, stamp)
        }
    }

    /// - Parameters:
    ///   - node: the node after the event; ignored for a removal.
    ///   - previous: the node before the event; required for a removal.
    package mutating func addEvent(
        _ action: Action, key: UnsafeRawBufferPointer, index: UInt64, timeBase: Int64,
        isRefresh: Bool, node: EventSource?, previous: EventSource?
    ) throws(StoreImageError) {
        stepCount += 1
        let isWhole = action.isRemoval ? previous != nil : node != nil
        guard isWhole, index > 0, StorePath.isClean(key), key.count > 1 else {
            throw StoreImageError(.badEvent, step: stepCount)
        }
        if let indices, indices.last + 1 != index {
            throw StoreImageError(.historyGap, step: stepCount)
        }
        let fields = Event.Fields(
            index: index, timeBase: timeBase,
            node: action.isRemoval ? nil : try item(node, key),
            previous: try item(previous, key), keyCount: 0, action: action,
            isRefresh: isRefresh)
        indices = (indices?.first ?? index, index)
        guard let original else { return events.append(Event(fields, key: key)) }
        guard let event = original.history[index], event.isSame(fields, key: key) else {
            throw StoreImageError(.differs, step: stepCount)
        }
    }

    /// Returns an earlier event.
    private func event(at index: UInt64) -> Event? {
        guard let indices, index >= indices.first, index <= indices.last else { return nil }
        return original.map { $0.history[index] } ?? events[Int(index - indices.first)]
    }

    private func item(
        _ source: EventSource?, _ key: UnsafeRawBufferPointer
    ) throws(StoreImageError) -> Item? {
        switch source {
        case nil: return nil
        case .new(let node): return node.item(name: StorePath.name(key))
        case .tree:
            guard case .found(let item)? = tree?.find(key),
                !item._withUnsafeGuaranteedRef({ $0.isDirectory })
            else { throw StoreImageError(.badEvent, step: stepCount) }
            return item.takeUnretainedValue()
        case .event(let index):
            guard let item = event(at: index)?.fields.node,
                Bytes.equal(item.name, StorePath.name(key))
            else { throw StoreImageError(.badEvent, step: stepCount) }
            return item
        }
    }

    /// Adds the index of dropped events: one record for each depth, from the root down.
    package mutating func addDropped(
        _ records: [DroppedEventIndex.Record], unknownThrough: UInt64
    ) {
        stepCount += 1
        dropped = (records, unknownThrough)
    }

    /// Returns the image. Ends the tree if `endTree` was not called.
    package consuming func finish(
        currentIndex: UInt64, statistics: StoreStatistics
    ) throws(StoreImageError) -> StoreImage {
        precondition(original == nil, "a comparison keeps no image")
        try end(at: currentIndex)
        guard var tree else { preconditionFailure("`end` sets the tree") }
        tree.index = currentIndex
        var history = EventHistory(
            eventsMax: .max, bytesMax: .max, lastIndex: currentIndex - eventCount)
        if let dropped = try remembered(at: currentIndex) { history.dropped = dropped }
        for event in events { history.append(event) }
        return StoreImage(
            tree: tree, history: history, statistics: statistics,
            queue: hasExpiring ? nil : ExpiryQueue())
    }

    /// Ends a comparison. Throws if something is missing or differs.
    package consuming func finishComparison(
        currentIndex: UInt64, statistics: StoreStatistics
    ) throws(StoreImageError) {
        guard let original else { preconditionFailure("only a comparison can end like this") }
        try end(at: currentIndex)
        let remembered = try remembered(at: currentIndex)
        let kept = original.history.dropped
        // Snapshots do not contain the number of watchers.
        let isCounted = statistics.counters == original.statistics.counters
        guard currentIndex == original.currentIndex, isCounted,
            eventCount == UInt64(original.history.count),
            remembered?.records ?? [] == kept.records,
            remembered == nil || remembered?.unknownThrough == kept.unknownThrough
        else { throw StoreImageError(.differs, step: stepCount) }
    }

    private var eventCount: UInt64 { indices.map { $0.last - $0.first + 1 } ?? 0 }

    private mutating func end(at currentIndex: UInt64) throws(StoreImageError) {
        // A larger index is impossible, and counting from it would overflow.
        guard currentIndex <= UInt64(Int64.max) else {
            throw StoreImageError(.badIndex, step: stepCount)
        }
        guard currentIndex >= eventCount, indices.map({ $0.last == currentIndex }) ?? true
        else { throw StoreImageError(.historyGap, step: stepCount) }
        if tree == nil { try endTree() }
    }

    /// Returns the index of dropped events from `addDropped`, or nil if there is none.
    private func remembered(at currentIndex: UInt64) throws(StoreImageError) -> DroppedEventIndex? {
        guard let (records, unknownThrough) = dropped else { return nil }
        let oldest = currentIndex - eventCount + 1
        guard
            let dropped = DroppedEventIndex(
                records: records, unknownThrough: unknownThrough, before: oldest)
        else { throw StoreImageError(.badEvent, step: stepCount) }
        return dropped
    }

    private static func checkNamespaces(_ tree: Tree, step: Int) throws(StoreImageError) {
        for path: StaticString in ["/0", "/1"] {
            let bytes = UnsafeRawBufferPointer(start: path.utf8Start, count: path.utf8CodeUnitCount)
            guard case .found(let item) = tree.find(bytes),
                item.takeUnretainedValue().isDirectory
            else { throw StoreImageError(.noNamespace, step: step) }
        }
    }
}

/// Why the parts are not a store's image.
package struct StoreImageError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        case badName, notSorted, unbalanced, badEvent, badIndex, historyGap, noNamespace
        /// Thrown only by a comparison.
        case differs
    }

    package let code: Code
    /// The number of the node or event, from 1.
    package let step: Int

    init(_ code: Code, step: Int) {
        self.code = code
        self.step = step
    }

    package var description: String {
        "\(finding); restore this member from another snapshot or from its peers"
    }

    /// The problem without the advice.
    package var finding: String { "the store image is wrong at part \(step): \(problem)" }

    private var problem: String {
        switch code {
        case .badName: "a name is empty, or contains a slash, or is . or .."
        case .notSorted: "a name does not follow the one before it"
        case .unbalanced: "directories are not opened and closed in pairs"
        case .badEvent: "an event lacks its key or its node, or its index is invalid"
        case .badIndex: "its index is too large"
        case .historyGap: "the events' indices do not follow each other up to the current one"
        case .differs: "it is not what the store has"
        case .noNamespace: "there is no directory /0 or no directory /1"
        }
    }
}

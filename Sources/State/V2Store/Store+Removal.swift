/// Deletions and expiry. `Store+Writes.swift` explains what all writes have in common.
extension Store {
    /// Removes a file, an empty directory if `isDirectory` is set, or any directory if
    /// `isRecursive` is set. There is one event for the whole content.
    ///
    /// Throws `keyNotFound`, `notFile`, `directoryNotEmpty`.
    package func delete(
        _ path: UnsafeRawBufferPointer, isDirectory: Bool = false, isRecursive: Bool = false,
        now: Int64
    ) throws(StoreError) -> Event {
        removedContent = RemovedContent()
        return try onCleanPath(path) { path throws(StoreError) in
            do throws(StoreError) {
                if StorePath.isReadOnly(path) { throw rootReadOnly }
                let item = try tree.item(at: path)
                if item.isDirectory && !isRecursive {
                    if !isDirectory {
                        throw StoreError(.notFile, cause: path[...], index: currentIndex)
                    }
                    if item.children != nil {
                        throw StoreError(.directoryNotEmpty, cause: path[...], index: currentIndex)
                    }
                }
                counters.countDelete(true)
                return remove(path, .delete, now: now)
            } catch {
                counters.countDelete(false)
                throw error
            }
        }
    }

    /// Removes a file if it matches `expected`.
    ///
    /// Throws `keyNotFound`, `notFile`, `compareFailed`.
    package func compareAndDelete(
        _ path: UnsafeRawBufferPointer, _ expected: Comparison, now: Int64
    ) throws(StoreError) -> Event {
        try onCleanPath(path) { path throws(StoreError) in
            do throws(StoreError) {
                try check(try tree.item(at: path), at: path, expected)
                counters.countCompareAndDelete(true)
                return remove(path, .compareAndDelete, now: now)
            } catch {
                counters.countCompareAndDelete(false)
                throw error
            }
        }
    }

    /// Removes every node whose expiration is not after `now`, earliest first, with one event for
    /// each. Returns the number of events.
    ///
    /// Only SYNC entries call this, so that nodes expire at the same index on every member.
    @discardableResult
    package func expire(upTo now: Int64) -> Int {
        let before = currentIndex
        var budget = Int.max
        _ = expire(upTo: now, budget: &budget)
        return Int(currentIndex - before)
    }

    /// Does a part of `expire(upTo:)`, and returns whether it was the last. The parts add up to the
    /// same state and events, if no write comes between them.
    ///
    /// - Parameter budget: the number of nodes that may still be removed. Those that went with
    ///   their directory count, too.
    package func expire(upTo now: Int64, budget: inout Int) -> Bool {
        removedContent = RemovedContent()
        while let entry = queue.first(dueAt: now) {
            guard budget > 0 else { return false }
            budget -= 1
            entry.path.withUnsafeBytes { path in
                if isStale(entry) { return queue.remove(entry.expiration, path) }
                _ = remove(path, .expire, now: now)
                counters.expireCount += 1
            }
        }
        // A member that catches up applies thousands of SYNCs in one turn.
        if budget > 0 { budget -= queue.sweep(limit: min(budget, Self.sweepLimit)) { isStale($0) } }
        return true
    }

    /// Returns an earlier time for `expire(upTo:)`, at which it removes about `count` nodes.
    /// Returns nil if it removes no more than that at `now`.
    package func expiryStepEnd(count: Int, at now: Int64) -> Int64? {
        queue.expiration(ofFirst: max(1, count), dueAt: now)
    }

    /// The number of expiry queue entries to check in each call, which takes about 100 µs.
    private static let sweepLimit = 512

    private func isStale(_ entry: ExpiryQueue.Entry) -> Bool {
        entry.path.withUnsafeBytes { path in
            guard case .found(let item) = tree.find(path) else { return true }
            return item.takeUnretainedValue().expiration != entry.expiration
        }
    }

    /// Removes the node at `path`, with its content.
    private func remove(_ path: UnsafeRawBufferPointer, _ action: Action, now: Int64) -> Event {
        let item = tree.remove(path)
        if item.expiration != 0 { queue.remove(item.expiration, path) }
        guard item.isDirectory else {
            return finish(action, path, node: nil, previous: item, now: now)
        }
        let previous = item.withoutChildren(modifiedIndex: item.modifiedIndex)
        if item.children != nil {
            queue.directoryRemoved()
            removedContent.add(item)
        }
        return finish(action, path, node: nil, previous: previous, removed: item, now: now)
    }
}

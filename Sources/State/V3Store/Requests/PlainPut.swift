internal import V3Model

/// The usual write: a put that asks for nothing back, alone or behind the one compare by which
/// Kubernetes creates and updates. It borrows its bytes, so it needs no memory of its own.
package struct PlainPut {
    package var key: UnsafeRawBufferPointer
    package var value: UnsafeRawBufferPointer
    package var lease: Int64
    /// The key's `mod_revision` that a transaction requires, which is 0 for a missing key.
    package var modRevision: Int64?

    package init(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, lease: Int64) {
        (self.key, self.value, self.lease) = (key, value, lease)
    }
}

extension RevisionView {
    /// See `RevisionStore.apply(_:budget:)`.
    mutating func apply(_ put: PlainPut, guess: TreePath?, budget: inout Int) -> Int64? {
        guard alarms.isEmpty, !put.key.isEmpty, put.lease == 0 || leaseTable[put.lease] != nil
        else { return nil }
        var guessed: Slot?
        if let guess { guessed = space.tree.element(at: guess, ifOf: put.key) }
        if let wanted = put.modRevision {
            let slot = guessed ?? space.tree.find(put.key)
            guard slot?.live?.modRevision ?? 0 == wanted else { return nil }
        }
        var step = Step(revision)
        let path = guessed == nil ? nil : guess
        _ = step.put(put.key, at: path, value: put.value, lease: put.lease, in: &self)
        budget -= step.work
        return revision
    }
}

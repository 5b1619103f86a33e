internal import V3Model

/// The usual write: a put or deletion of one key that asks for no value back, alone or behind the
/// one compare that Kubernetes uses. It borrows its bytes, so it needs no memory of its own.
package struct PlainWrite {
    package var key: UnsafeRawBufferPointer
    /// nil for a deletion.
    package var value: UnsafeRawBufferPointer?
    package var lease: Int64
    /// The key's `mod_revision` that a transaction requires, which is 0 for a missing key.
    package var modRevision: Int64?

    package init(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer?, lease: Int64) {
        (self.key, self.value, self.lease) = (key, value, lease)
    }
}

extension RevisionView {
    /// See `RevisionStore.apply(_:budget:)`.
    mutating func apply(_ write: PlainWrite, guess: TreePath?, budget: inout Int) -> Int64? {
        guard alarms.isEmpty, !write.key.isEmpty, write.lease == 0 || leaseTable[write.lease] != nil
        else { return nil }
        var guessed: Slot?
        if let guess { guessed = space.tree.element(at: guess, ifOf: write.key) }
        if write.modRevision != nil || write.value == nil {
            let found = (guessed ?? space.tree.find(write.key))?.live?.modRevision
            if let wanted = write.modRevision, wanted != found ?? 0 { return nil }
            if write.value == nil, found == nil { return nil }
        }
        var step = Step(revision)
        if let value = write.value {
            let path = guessed == nil ? nil : guess
            _ = step.put(write.key, at: path, value: value, lease: write.lease, in: &self)
        } else {
            step.delete(write.key, in: &self)
        }
        budget -= step.work
        return revision
    }
}

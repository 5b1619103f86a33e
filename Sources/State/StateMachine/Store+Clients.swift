internal import V2Store

extension Store {
    /// Whether clients have a key, or an event in the history. Keys that all expire leave only the
    /// latter.
    var hasTracesOfClients: Bool {
        let root = Array("/1".utf8).withUnsafeBytes { try? tree.node(at: $0) }
        var children = root?.walk(isRecursive: false, skipsHidden: false)
        if children?.next() != nil { return true }
        return (0..<UInt64(history.count)).contains { age in
            history[history.lastIndex - age]?.withKey { !$0.isOutsideClientNamespace } == true
        }
    }
}

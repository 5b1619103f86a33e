internal import Cluster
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

    /// Whether the history shows a client's write, and no later end of an etcd 3.
    var isWrittenSinceEtcd3: Bool {
        for age in 0..<UInt64(history.count) {
            guard let event = history[history.lastIndex - age], event.action != .expire else {
                continue
            }
            guard event.withKey({ $0.isOutsideClientNamespace }) else { return true }
            guard event.withKey({ $0.elementsEqual(StorePath.version.utf8) }) else { continue }
            let old = event.withPreviousValue { String(decoding: $0, as: UTF8.self) }
            if SemanticVersion(old).map(ClusterVersion.isOfEtcd3) == true { return false }
        }
        return false
    }
}

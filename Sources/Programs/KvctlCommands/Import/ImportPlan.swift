internal import KVClient

/// Works out what an import does to each node, from the store's state and the nodes before it.
struct ImportPlan {
    enum Outcome { case made, changed, same, expired }

    struct Step {
        let node: ImportedNode
        let outcome: Outcome

        var writes: Bool { outcome == .made || outcome == .changed }
    }

    private(set) var steps: [Step] = []
    /// The nodes that cannot be written, each with its line and the reason.
    private(set) var conflicts: [String] = []

    private let hasDirectories: Bool
    /// In Unix nanoseconds.
    private let now: Int64
    /// The state after the steps so far, for the keys that they concern.
    private var written: [ByteString: Entry] = [:]
    /// The directories above those keys.
    private var parents: Set<ByteString> = []
    private var expiredDirectories: Set<ByteString> = []

    init(hasDirectories: Bool, now: Int64) {
        (self.hasDirectories, self.now) = (hasDirectories, now)
    }

    func count(_ outcome: Outcome) -> Int { steps.count { $0.outcome == outcome } }

    /// - Parameter stored: what the store had at the node's key before the import.
    mutating func add(_ node: ImportedNode, stored: Presence) {
        let ttl = node.secondsLeft(at: now)
        if ttl ?? 1 <= 0 || isInExpiredDirectory(node.key) {
            if node.value == nil { expiredDirectories.insert(node.key) }
            return steps.append(Step(node: node, outcome: .expired))
        }
        let old: Entry?
        switch presence(of: node.key, stored: stored) {
        case .absent: old = nil
        case .present(let entry): old = entry
        case .belowKey(let key): return refuse(node, "\(key) is a key, not a directory")
        }
        if let old, old.value == nil, node.value != nil { return refuse(node, "it is a directory") }
        let isSame = old?.value == node.value && old?.secondsToLive == nil && ttl == nil
        steps.append(Step(node: node, outcome: old == nil ? .made : isSame ? .same : .changed))
        written[node.key] = Entry(key: node.key, value: node.value, secondsToLive: ttl)
        var parent = hasDirectories ? node.key.parent : nil
        while let directory = parent, parents.insert(directory).inserted {
            parent = directory.parent
        }
    }

    private mutating func refuse(_ node: ImportedNode, _ reason: String) {
        conflicts.append("line \(node.line): \(node.key): \(reason)")
    }

    private func isInExpiredDirectory(_ key: ByteString) -> Bool {
        !expiredDirectories.isEmpty
            && sequence(first: key, next: \.parent).dropFirst().contains(
                where: expiredDirectories.contains)
    }

    private func presence(of key: ByteString, stored: Presence) -> Presence {
        if let entry = written[key] { return .present(entry) }
        guard hasDirectories else { return stored }
        for above in sequence(first: key, next: \.parent).dropFirst() {
            if parents.contains(above) { break }
            if written[above]?.value != nil { return .belowKey(above) }
        }
        switch stored {
        case .present: return stored
        // The check goes on if a step has replaced that key by a directory.
        case .belowKey(let above) where written[above] == nil: return stored
        case .absent, .belowKey: return parents.contains(key) ? .present(Entry(key: key)) : .absent
        }
    }
}

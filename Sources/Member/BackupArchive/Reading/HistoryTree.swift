import Cluster
import RaftModel
package import StorageIO

/// The histories of an archive, and their descent.
///
///     A ──────┬──╴                 A is superseded: it ended before B began.
///             └─ B ───┬───────▶    B went on beside C, so both are heads.
///                     └─ C ───▶
package struct HistoryTree<IO: FileStorage> {
    /// In the order in which they began.
    package let all: [ArchivedHistory<IO>]
    /// A read error that may have made two histories look like one.
    private(set) var readFailure: String?
    private var parents: [ObjectIdentifier: ArchivedHistory<IO>] = [:]

    /// - Parameter folders: the oldest first.
    init(_ folders: [FolderContents<IO>]) {
        var groups: [[FolderContents<IO>]] = []
        for folder in folders {
            let verdicts = groups.map { Set($0.map(folder.kinship)) }
            let possible = groups.indices.filter { !verdicts[$0].contains(.refuted) }
            if let best = possible.last(where: { verdicts[$0].contains(.proven) }) ?? possible.last
            {
                groups[best].append(folder)
                guard !verdicts[best].contains(.proven) else { continue }
                for case .unread(let text) in verdicts[best] { readFailure = text }
            } else {
                groups.append([folder])
            }
        }
        all = groups.map(ArchivedHistory.init)
        for child in all {
            // Generations fall towards the root, so there is no cycle.
            let older = all.filter { $0.history.generation < child.history.generation }
            parents[ObjectIdentifier(child)] = Self.parent(of: child.lineage, among: older)
        }
    }

    /// Returns nil unless exactly one history fits.
    static func parent(
        of child: Lineage, among candidates: [ArchivedHistory<IO>]
    ) -> ArchivedHistory<IO>? {
        let fork = child.history.fork
        guard fork.index > 0 else { return nil }
        var found = candidates.filter { fork.parent != nil && $0.history.name == fork.parent }
        if found.isEmpty {
            found = candidates.filter {
                let isNear = $0.cluster == child.cluster || $0.end.index == fork.index
                return $0.history.name == nil && (isNear || fork.revision > 1) && $0.passes(fork)
            }
        }
        return found.count == 1 ? found.first : nil
    }

    func history(of contents: FolderContents<IO>) -> ArchivedHistory<IO>? {
        all.first { $0.folders.contains { $0.folder.path == contents.folder.path } }
    }

    package func parent(of child: ArchivedHistory<IO>) -> ArchivedHistory<IO>? {
        parents[ObjectIdentifier(child)]
    }

    /// The parent comes first.
    func ancestors(of child: ArchivedHistory<IO>) -> [ArchivedHistory<IO>] {
        Array(sequence(first: child) { parent(of: $0) }.dropFirst())
    }

    package func children(of history: ArchivedHistory<IO>) -> [ArchivedHistory<IO>] {
        all.filter { parent(of: $0) === history }
    }

    /// Returns the histories that have left this cluster's.
    package func successors(of lineage: Lineage) -> [ArchivedHistory<IO>] {
        all.filter { child in
            if let name = lineage.history.name, child.history.fork.parent == name { return true }
            return parent(of: child)?.lineage.mayBe(lineage) ?? false
        }
    }

    func isSuperseded(_ history: ArchivedHistory<IO>) -> Bool {
        children(of: history).contains { child in
            // A restore with other ids can be a drill beside an idle cluster.
            let mayBeDrill = child.cluster != history.cluster && child.history.origin == .restored
            return history.end.time <= child.beganAt && !(mayBeDrill && history.isBeingWritten)
        }
    }

    /// Returns the greatest v3 revision in any file of these histories.
    package func revisionMax(where counts: (ArchivedHistory<IO>) -> Bool) -> Int64 {
        Int64(clamping: all.filter(counts).map(\.end.revision).max() ?? 0)
    }

    /// The histories whose end can be the present state of a cluster.
    var heads: [ArchivedHistory<IO>] { all.filter { !isSuperseded($0) } }

    /// Returns the histories that the target can mean. None has it if the result is empty.
    func meanings(of target: RestorePoint) -> [ArchivedHistory<IO>] {
        guard target != .end else { return heads }
        let covering = all.filter { !$0.stretches(with: target).isEmpty }
        // A child begins at its parent's revision, unless the restore has raised it.
        let found = covering.filter { child in
            target != .revision(Int64(clamping: child.history.fork.revision))
                || !covering.contains { $0 === parent(of: child) }
        }
        guard found.count == 1, let only = found.first else { return found }
        let reachedAt = if case .time(let time) = target { time } else { only.end.time }
        // The operator may mean a history whose archive lacks the point.
        let descendants = all.filter { later in
            later.hasPassed(target) && ancestors(of: later).contains { $0 === only }
        }
        return found + descendants
            + heads.filter { head in
                let isLater = head.cluster == only.cluster && head.beganAt > reachedAt
                return head !== only && !isLater && !ancestors(of: head).contains { $0 === only }
            }
    }
}

extension ArchivedHistory {
    /// Whether this history had a state of its own at the target, archived or not.
    fileprivate func hasPassed(_ target: RestorePoint) -> Bool {
        let (fork, first) = (history.fork, folders[0].files[0].end)
        guard !end.precedes(target) else { return false }
        switch target {
        case .index(let index): return index > fork.index
        case .revision(let revision):
            // An entry makes at most one revision, so a raise has skipped the lower ones.
            let made = min(first.revision, first.index - min(first.index, fork.index))
            return revision > max(fork.revision, first.revision - made)
        case .time(let time): return time >= beganAt
        case .storeIndex, .end: return false
        }
    }

    /// Whether this history can have had the fork's revision at the fork's index.
    fileprivate func passes(_ fork: ClusterHistory.Fork) -> Bool {
        let points = folders.flatMap(\.files).map(\.end)
        // A data dir is ahead of its archive by the SYNC commands of an idle cluster.
        guard fork.index <= end.index else { return fork.revision == end.revision }
        return points.contains { $0.index <= fork.index }
            && points.allSatisfy {
                ($0.index > fork.index || $0.revision <= fork.revision)
                    && ($0.index < fork.index || $0.revision >= fork.revision)
            }
    }
}

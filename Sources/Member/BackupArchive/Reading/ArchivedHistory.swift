package import Cluster
package import RaftModel
import StateMachine
import Storage
package import StorageIO
import V3Store

/// The folders of an archive that hold one line of entries.
package final class ArchivedHistory<IO: FileStorage> {
    /// The oldest first. There is at least one.
    let folders: [FolderContents<IO>]
    package let history: ClusterHistory
    let stretches: [ArchiveStretch<IO>]
    /// The last point of any file, also if it cannot be restored.
    package let end: ArchivePoint
    /// The folder that has that file.
    private let longest: FolderContents<IO>

    init(_ folders: [FolderContents<IO>]) {
        let known = folders.map(\.history)
        history = known.first { $0.name != nil } ?? known.first { $0 != .inherited } ?? .inherited
        (self.folders, stretches) = (folders, folders.flatMap(\.stretches))
        longest = folders.reduce(folders[0]) { $1.end.index > $0.end.index ? $1 : $0 }
        var end = longest.end
        end.time = folders.reduce(0) { max($0, $1.end.time) }
        self.end = end
    }

    var cluster: ClusterID { folders[0].owner.clusterID }
    var beganAt: Int64 { folders[0].beganAt }
    package var lineage: Lineage { Lineage(cluster: cluster, history: history) }
    /// Whether a member is writing it. A copy of an archive cannot tell.
    package var isBeingWritten: Bool { folders.contains { $0.folder.isLocked } }
    /// The first point that can be restored.
    package var begin: ArchivePoint? { stretches.map(\.begin).min { $0.index < $1.index } }

    package func hasFolder(of member: MemberID) -> Bool {
        folders.contains { $0.owner.memberID == member }
    }

    /// Returns the stretches that have the target, the best first.
    func stretches(with target: RestorePoint) -> [ArchiveStretch<IO>] {
        guard target == .end else {
            let found = stretches.filter { $0.covers(target) }
            // A snapshot of a revision can be later than the entry that made the revision.
            return found.filter { !$0.begin.matches(target) }
                + found.filter { $0.begin.matches(target) }
        }
        // A shorter copy stands in only if it lacks no write.
        let hash = longest.files.last.flatMap { try? longest.folder.header($0) }?.contentHash
        return stretches.filter {
            $0.end.index == end.index
                || ($0.end.storeIndex == end.storeIndex && hash != nil && $0.endHash == hash)
        }.sorted { $0.end.index > $1.end.index }
    }

    /// Returns the state at the target, from the first folder that yields it.
    package func load(
        _ target: RestorePoint, _ progress: (any ReadProgress)? = nil
    ) throws(BackupError) -> RestoredState {
        var errors: [BackupError] = []
        for stretch in stretches(with: target) {
            do throws(BackupError) {
                var restored = try stretch.load(target, progress)
                // A child has to name its parent, also if it leaves before the entry with the name.
                restored.state.history.learn(history)
                let end = ", which ends at \(RestorePoint.seconds(stretch.end.time))"
                restored.notes += errors.map { "passed over: \($0)" }
                restored.notes.append(
                    "taken from \(stretch.folder.path)\(target == .end ? end : "")")
                return restored
            } catch {
                errors.append(error)
            }
        }
        guard let first = errors.first else {
            throw target == .end ? lostEnd : .absence(of: target, in: longest.folder.path, [self])
        }
        throw BackupError(errors.map(\.problem).joined(separator: " "), first.kind)
    }

    // MARK: For an operator

    var lostEnd: BackupError {
        let problem =
            longest.strays.first.map {
                "\(longest.folder.path(of: $0)): the file before it is missing"
            } ?? "\(longest.folder.path): its snapshot is missing"
        let rest = stretches.map(\.end.index).max().map {
            ", or use the earlier entries with --at-index \($0)"
        }
        return BackupError("\(problem). Fetch it\(rest ?? "").")
    }

    package var summary: String {
        "\(history) of cluster \(cluster), \((begin ?? folders[0].files[0].end).range(to: end))"
    }

    /// Restores the target, or else the end, to count the keys.
    func choice(for target: RestorePoint, in archive: String) -> RestoreChoice {
        let wanted = try? load(target)
        let restored = wanted ?? (target == .end ? nil : try? load(.end))
        var text = "cannot be restored"
        if let state = restored?.state {
            text = "\(state.v3.view.keys.keyCount) v3 keys, \(state.image().nodeCount) v2 nodes"
            if wanted == nil { text += " at its end; it does not have that point" }
        }
        return RestoreChoice(
            "\(summary), \(text)",
            .folder(restored?.folderPath ?? longest.folder.path, inPlaceOf: archive))
    }
}

extension BackupError {
    /// Refuses a point before, behind or between the stretches, and names the nearest ones.
    static func absence(
        of target: RestorePoint, in path: String, _ histories: [ArchivedHistory<some FileStorage>]
    ) -> BackupError {
        let stretches = histories.flatMap(\.stretches)
        let isLess = { (a: ArchivePoint, b: ArchivePoint) in a.precedes(target.moved(to: b)) }
        let before = stretches.map(\.end).filter { $0.precedes(target) }.max(by: isLess)
        let after = stretches.map(\.begin).filter { !$0.precedes(target) }.min(by: isLess)
        let nearest = RestorePoint.nearest(before.map(target.moved), after.map(target.moved))
        let ranges = stretches.suffix(20).map { "\n  \($0.folder.path): \($0.range)" }.joined()
        return BackupError(
            "\(path) does not have that point. "
                + (ranges.isEmpty ? "It has no snapshot." : "\(nearest) It has:\(ranges)"),
            .pointNotCovered)
    }
}

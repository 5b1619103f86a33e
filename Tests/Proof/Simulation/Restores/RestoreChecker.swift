import BackupArchive
import Cluster
import DataDirTools
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// An operator's `kvd-dump restore`, and what it means.
struct RestoreOrder {
    /// A backup, the archive, or one of its folders.
    var source: String
    var point = RestorePoint.end
    var bump: Int64 = 0
    /// The history of the source, and its last entry there; nil for the whole archive.
    var meant: (timeline: Timeline, index: UInt64)?
}

/// The snapshot that a tool has written.
struct WrittenState {
    let image: StateImage
    let keys: Keys

    init?(at path: String, _ storage: SimulatedStorage) {
        guard let loaded = try? LoadedSnapshot.read(path, storage: storage) else { return nil }
        let state = MemberState()
        state.restore(loaded.image, monotonic: 0)
        (image, keys) = (loaded.image, Keys(of: state))
    }

    init?(inDataDirOf storage: SimulatedStorage) {
        let snapshots = SnapshotDirectory("\(Host.dataDirectory)/member/snap", storage: storage)
        guard let name = try? snapshots.list().first else { return nil }
        self.init(at: snapshots.path(of: name), storage)
    }
}

/// Checks that a restore has the state at that point of that history.
struct RestoreChecker {
    private static let rule = "a restore has the state that was asked for"
    /// The log's times can differ from the wall clocks by this much.
    private static let clockError = 750 * Simulation.millisecond

    let site: Site
    let order: RestoreOrder
    let result: WrittenState

    private var index: UInt64 { result.image.index }
    private var text: String {
        "\(order.point) of \(order.source) gives \(result.keys), \(result.image.history.beginning)"
    }

    /// Returns the history that was restored.
    ///
    /// - Parameter joins: the tool has said that it repeats the restore of a running cluster.
    func check(joins: Bool) -> Timeline? {
        let candidates = order.meant.map { [$0.timeline] } ?? site.timelines
        let source = candidates.last {
            hasResult($0) && (joins || isRaised(in: $0) && isAtPoint(of: $0))
        }
        site.require(source != nil, Self.rule, text)
        guard let source, !joins else { return source }
        if order.meant == nil { checkNothingWasGuessed(source) }
        if order.bump > 0, order.source.hasPrefix(Site.archive) { checkRaise() }
        return source
    }

    private func hasResult(_ timeline: Timeline) -> Bool {
        timeline[index]?.keys.numbers == result.keys.numbers
            && [nil, timeline.name].contains(result.image.history.fork.parent)
    }

    private func isRaised(in timeline: Timeline) -> Bool {
        let raise = result.keys.revision - (timeline[index]?.keys.revision ?? 0)
        return order.bump > 0 ? raise >= order.bump : raise == 0
    }

    private func isAtPoint(of timeline: Timeline) -> Bool {
        switch order.point {
        case .index(let wanted): return index == wanted
        case .revision(let wanted): return timeline[index]?.keys.revision == wanted
        case .time(let wanted): return isAt(wanted - Simulation.wallAtStart, of: timeline)
        case .storeIndex: preconditionFailure("only undo asks for it")
        case .end:
            let ends = site.folders.values.filter { $0.timeline === timeline }.map(\.index)
            return timeline.isKept(through: order.meant?.index ?? ends.max() ?? 0, in: result.keys)
        }
    }

    /// It has each write that was committed by then, and none that was sent over a second later.
    private func isAt(_ time: Int64, of timeline: Timeline) -> Bool {
        zip(timeline.firstIndex..., timeline.points).allSatisfy { place, point in
            guard let write = point.write else { return true }
            return place <= index
                ? site.sentAt[write.number] <= time + Simulation.second + Self.clockError
                : point.committedAt > time - Self.clockError
        }
    }

    /// The end of an archive means one history only if all others are its ancestors. Another point
    /// must not have other keys in any folder.
    private func checkNothingWasGuessed(_ source: Timeline) {
        for (path, folder) in site.folders.sorted(by: { $0.key < $1.key })
        where folder.timeline !== source {
            let isAncestor = source.descends(from: folder.timeline)
            // A child begins at the revision of its parent.
            let isInherited = order.point == .revision(folder.timeline.points[0].keys.revision)
            guard !isInherited, order.point != .end || !isAncestor,
                let rival = try? Archive(path, site.shared).load(order.point)
            else { continue }
            site.require(
                Keys(of: rival.state).numbers == result.keys.numbers,
                "no restore guesses between histories", "\(text), but \(path) has that point, too")
        }
    }

    private func checkRaise() {
        for (path, folder) in site.folders.sorted(by: { $0.key < $1.key }) {
            let seen = folder.timeline[folder.index]?.keys.revision ?? 0
            site.require(
                result.keys.revision > seen || !site.hasFiles(in: path),
                "a raised revision is new", "\(text), but \(path) has \(seen)")
        }
        site.coverage.count(.revisionRaised)
    }
}

import BackupArchive
import MemberDriver
import MemberEngine
import Platform
import StateMachine
import Storage
import StorageIO

/// `--wal-archive` without its threads. All members of all histories write into one archive.
final class SiteArchiver {
    private unowned let member: SiteMember
    private let identity: WALMetadata
    private let rounds: ArchiveRounds<Mounts>
    /// The next round, which waits until its entries are durable.
    private var waiting: (mark: ArchiveMark, state: ArchivedState?)?
    private var job: ArchiveRounds<Mounts>.SnapshotJob?

    init(_ member: SiteMember, _ identity: WALMetadata) {
        (self.member, self.identity) = (member, identity)
        rounds = ArchiveRounds(
            Site.archive, walPath: member.files.directory.walPath, of: identity,
            retention: member.site.conditions.archiveSeconds.map { Int64($0) * Simulation.second },
            storage: Mounts(own: member.volume.storage, shared: member.site.shared))
    }

    private var site: Site { member.site }

    func tick() {
        member.engine.wantsIdleSyncs = true
        if site.random.chance(percent: 20), let job = job.take() {
            rounds.finish(job, bytes: try? job.write())
        }
        if let (mark, state) = waiting, member.engine.durablyAppliedIndex >= mark.point.index {
            waiting = nil
            run(to: mark, state)
        }
        if waiting == nil, site.random.chance(percent: 12) { prepareRound() }
    }

    private func prepareRound() {
        let (engine, state) = (member.engine, member.engine.state)
        guard state.appliedIndex > 0, engine.isCurrent || rounds.archived != nil else { return }
        let mark = ArchiveMark(state, of: identity, now: site.wall)
        let hasState = rounds.wantsSnapshot && engine.isCurrent
        waiting = (mark, hasState ? ArchivedState(state.image(), mark.header) : nil)
    }

    private func run(to mark: ArchiveMark, _ state: ArchivedState?) {
        do throws(BackupError) { job = try rounds.run(to: mark, state, note) ?? job } catch {
            site.require(
                site.shared.isPoweredOff || member.volume.storage.isPoweredOff,
                "disks that work are enough", "\(member.volume): \(error)")
        }
    }

    private func note(_ event: ArchiveRounds<Mounts>.Event) {
        switch event {
        case .wrote(let file, let folder):
            let (timeline, known) = (member.volume.timeline, site.folders[folder.path])
            site.require(
                known.map { timeline.continues($0.timeline, at: $0.index) } ?? true,
                "a folder has one history",
                "\(member.volume) continues \(folder.path)")
            if known == nil { site.note("\(member.volume) begins \(folder.path(of: file))") }
            site.folders[folder.path] = (timeline, file.end.index)
            site.coverage.count(.archiveWritten)
        case .gap: site.coverage.count(.archiveGap)
        case .pruned:
            site.coverage.count(.archivePruned)
            checkRetention()
        case .notPruned: break
        }
    }

    private func checkRetention() {
        for (path, folder) in site.folders.sorted(by: { $0.key < $1.key })
        where !site.hasFiles(in: path) {
            site.require(
                site.timelines.contains { heir in
                    heir.descends(from: folder.timeline) && site.isArchived(heir)
                }, "retention leaves other histories alone", "\(member.volume) removes \(path)")
            site.folders[path] = nil
        }
    }
}

extension Site {
    func hasFiles(in folder: String) -> Bool {
        let names = (try? shared.list(folder)) ?? []
        return shared.isPoweredOff || names.contains { $0.hasSuffix(".ksnap") }
    }

    func isArchived(_ timeline: Timeline) -> Bool {
        folders.filter { $0.value.timeline === timeline }.keys.sorted().contains(where: hasFiles)
    }
}

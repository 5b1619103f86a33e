import BackupArchive
import Cluster
import DataDirTools
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO

/// Runs the code of `kvd-dump` and `kvctl` on a site's disks, and has the results checked. The
/// power may fail during a command, or right after it.
struct SiteTools {
    unowned let site: Site

    /// Returns the order that restores the backup.
    func backUp(_ volume: Volume) -> RestoreOrder? {
        var backup = Backup()
        (backup.directory, backup.now) = (Host.dataDirectory, site.wall)
        backup.file = "/shared/backup-\(site.step).ksnap"
        let mounts = Mounts(own: volume.storage, shared: site.shared)
        guard (try? backup.run(mounts, Output { _ in .written }, Progress(nil))) == true,
            let index = WrittenState(at: backup.file, site.shared)?.image.index,
            index > volume.timeline.firstIndex
        else { return nil }
        // A sole voter commits what its log has. The timeline lacks that until it is applied.
        guard index <= volume.timeline.lastIndex || volume.timeline.membership.ids.count > 1 else {
            return nil
        }
        site.note("\(backup.file) has \(volume) at \(index)")
        return RestoreOrder(source: backup.file, meant: (volume.timeline, index))
    }

    /// Returns nil if the restore was refused, or has left no data.
    func restore(_ order: RestoreOrder, for machine: Machine, isLate: Bool = false) -> Volume? {
        let storage = SimulatedStorage(seed: site.random.next())
        var restoration = restoration(order, for: machine)
        restoration.history = isLate ? nil : .new
        var text = ""
        let output = Output {
            text += String(decoding: $0, as: UTF8.self)
            return .written
        }
        site.shared.removeFaults()
        let run = interruptibly(on: storage, percent: isLate ? 0 : 20) { () throws(DumpError) in
            _ = try restoration.run(
                Mounts(own: storage, shared: site.shared), output, Progress(nil))
        }
        output.flush()
        site.note("restore \(order.point) of \(order.source): \(run.refusal?.description ?? text)")
        guard run.refusal == nil, let result = WrittenState(inDataDirOf: storage) else {
            if !run.wasCut { check(run.refusal, of: order) }
            return nil
        }
        let joins = text.split(separator: " ").contains("joins")
        let source = RestoreChecker(site: site, order: order, result: result).check(joins: joins)
        site.coverage.count(Self.counter(of: order))
        let (index, hash) = (result.image.index, result.image.contentHash)
        let timeline = Timeline(
            .restored(index: index, hash: hash), at: index, result.keys, parent: source)
        let volume = Volume(storage, of: machine.founder.id, on: machine, .prepared, in: timeline)
        volume.isIncomplete = run.wasCut
        return volume
    }

    private func restoration(_ order: RestoreOrder, for machine: Machine) -> Restoration {
        var restoration = Restoration()
        (restoration.source, restoration.restorePoint) = (order.source, order.point)
        (restoration.target, restoration.name) = (Host.dataDirectory, machine.name)
        (restoration.initialCluster, restoration.now) = (site.initialCluster, site.wall)
        (restoration.revisionBump, restoration.marksCompacted) = (order.bump, order.bump > 0)
        restoration.logOptions = site.conditions.walOptions
        return restoration
    }

    private static func counter(of order: RestoreOrder) -> Coverage.Counter {
        switch order.point {
        case .end: order.source.hasPrefix(Site.archive) ? .restoredEnd : .restoredBackup
        case .index, .storeIndex: .restoredIndex
        case .revision: .restoredRevision
        case .time: .restoredTime
        }
    }

    /// A tool that refuses everything must not pass.
    private func check(_ refusal: DumpError?, of order: RestoreOrder) {
        let kind = refusal?.cause?.kind
        site.coverage.count(kind == .historyNotChosen ? .choiceDemanded : .pointRefused)
        let isThere = !order.source.hasPrefix(Site.archive) || site.hasFiles(in: order.source)
        let isCertain = order.point == .end && isThere && order.bump == 0
        site.require(
            refusal != nil && (!isCertain || kind == .historyNotChosen),
            "a backup and the end of a folder can be restored",
            "\(order.source): \(refusal?.description ?? "the restored dir is lost")")
    }

    /// Returns the volume as `kvctl cluster recover` leaves it.
    func recover(_ old: Volume, on machine: Machine) -> Volume {
        let (storage, path) = (old.storage, Host.dataDirectory)
        guard let survivor = try? Survivor(path, storage: storage) else { return old }
        let run = interruptibly(on: storage, percent: 40) { () throws(DumpError) in
            _ = try survivor.replace(
                path, wal: nil, as: machine.founder, revisionBump: 1000, now: site.wall,
                logOptions: site.conditions.walOptions, storage: storage)
        }
        site.note("recover \(old): \(run)")
        guard let result = WrittenState(inDataDirOf: storage),
            result.image.history.origin == .recovered, let id = result.image.history.founders.first,
            !site.volumes.contains(where: { $0.member == id })
        else {
            site.require(
                run.wasCut || run.refusal != nil, "a survivor keeps its writes",
                "the recovered dir of \(old) is lost")
            // The server refuses such a dir before the start that is simulated here.
            old.isGone = (try? storage.kind(of: "\(path)/member")) == nil
            return old
        }
        site.coverage.count(.clusterRecovered)
        return machine.succeed(old, as: id, with: result.keys, at: result.image.index)
    }

    private func interruptibly(
        on storage: SimulatedStorage, percent: Int, _ command: () throws(DumpError) -> Void
    ) -> (refusal: DumpError?, wasCut: Bool) {
        if !site.faultsAreOver, site.random.chance(percent: percent) {
            storage.failPower(within: 100, &site.random)
        }
        var refusal: DumpError?
        do { try command() } catch { refusal = error }
        let wasCut = storage.isPoweredOff
        storage.removeFaults()
        if wasCut { site.coverage.count(.toolInterrupted) }
        if wasCut || site.random.coin() { storage.crash() } else { storage.killProcess() }
        return (wasCut ? nil : refusal, wasCut)
    }
}

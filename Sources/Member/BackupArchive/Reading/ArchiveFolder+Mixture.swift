import Cluster
import RaftModel
import Storage
import StorageIO

extension ArchiveFolder {
    /// Throws if the files are of several histories. A command that drops the names of the folders,
    /// such as `cp %p DIR/`, mixes them.
    func checkHasOneHistory() throws(BackupError) {
        let files = try files()
        var found: [(lineage: Lineage, first: ArchiveFile, last: ArchiveFile)] = []
        var reads = RepeatedReads()
        for file in files where file.kind == .log {
            guard let reader = reads.open(file, in: self) else { continue }
            let lineage = Lineage(cluster: reader.header.cluster, history: reader.label.history)
            if let place = found.firstIndex(where: { $0.lineage.mayBe(lineage) }) {
                found[place].last = file
                if lineage.history.name != nil { found[place].lineage = lineage }
            } else if found.count < 20 {
                found.append((lineage, file, file))
            }
        }
        // This shows a mixture of histories without names.
        let isOrdered = zip(files, files.dropFirst()).allSatisfy {
            $0.end.revision <= $1.end.revision && $0.end.storeIndex <= $1.end.storeIndex
        }
        guard found.count > 1 || !isOrdered else { return }
        let lines = found.map { lineage, first, last in
            let times = [first, last].map { UInt64($0.end.time).paddedHex }
            return "\n  \(lineage): \(first.end.range(to: last.end)); \(times[0]) to \(times[1])"
        }
        throw BackupError(
            "\(path) mixes the files of more than one history. Give --wal-archive-command %f, "
                + "which keeps the directories. To restore, copy the files of one history into an "
                + "empty directory. The fourth number of a name is its time:\(lines.joined())")
    }
}

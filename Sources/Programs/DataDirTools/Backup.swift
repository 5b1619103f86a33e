import V2Store
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
package import StorageIO
import TextFormats

/// `backup`: writes a member's store into one snapshot file.
package struct Backup {
    package var directory = ""
    package var walDirectory: String?
    /// The directory of `--wal-archive`, or nil.
    package var archive: String?
    package var file = ""
    package var restorePoint = RestorePoint.end
    /// The creation time, in Unix nanoseconds.
    package var now = WallClock.unixNanoseconds
    package var isJSON = false

    package init() {}

    package func run(
        _ storage: some FileStorage, _ output: Output, _ progress: Progress
    ) throws(DumpError) -> Bool {
        let source = try StateSource.load(
            directory, wal: walDirectory, archive: archive, .init(target: restorePoint), storage,
            progress)
        let image = source.state.image()
        guard image.index > 0 else {
            throw DumpError(
                "\(directory): nothing is committed yet, so there is nothing to back up.")
        }
        let header = SnapshotHeader(
            image, member: source.metadata.memberID, cluster: source.metadata.clusterID,
            createdAt: source.state.clock.syncedAtWall ?? now)
        let fileBytes = try SnapshotFileWriter.write(
            image, header, to: file, storage: storage, progress)
        progress.end()
        if !isJSON { for note in source.notes { output.line("\(directory): \(note)") } }
        report(image, fileBytes, notes: source.notes, to: output)
        return true
    }

    private func report(_ image: StateImage, _ bytes: Int, notes: [String], to output: Output) {
        let hash = ByteText.hex(image.contentHash, digits: 16)
        guard isJSON else {
            return output.line(
                "\(file): index \(image.index) (term \(image.term)), \(image.nodeCount) nodes, "
                    + "hash \(hash), \(bytes) bytes\(V3Summary(image.v3).suffix)")
        }
        var line = JSONObject()
        line.string("file", file)
        line.number("index", image.index)
        line.number("term", image.term)
        line.number("nodes", image.nodeCount)
        line.string("hash", hash)
        line.number("bytes", bytes)
        V3Summary(image.v3).add(to: &line)
        if !notes.isEmpty { line.strings("notes", notes) }
        output.line(line)
    }
}

import Cluster
import V2Store
import RaftModel
import StateMachine
import StateRecovery
import Storage
package import StorageIO
import TextFormats

/// `snap`: a snapshot's header, figures and keys.
package enum SnapshotDump {
    /// Returns false if a snapshot is damaged.
    ///
    /// - Parameters:
    ///   - path: a snapshot or backup file, or a member's dir for all its snapshots.
    ///   - sizesDepth: adds the sizes of v3 keys by prefixes of this depth.
    package static func run(
        _ path: String, keys: Bool, sizesDepth: Int? = nil, isJSON: Bool,
        _ storage: some FileStorage, _ output: Output,
        _ progress: Progress
    ) throws(DumpError) -> Bool {
        var isWhole = true
        for file in try self.files(path, storage) {
            do throws(DumpError) {
                let snapshot = try progress.readSnapshot(file, storage)
                progress.end()
                if isJSON {
                    output.line(json(file, snapshot))
                } else {
                    write(file, snapshot, to: output)
                }
                let v3Keys = snapshot.image.v3.keys
                if let sizesDepth {
                    PrefixSizes(v3Keys, depth: sizesDepth).write(isJSON: isJSON, to: output)
                }
                guard keys else { continue }
                var listing = NodeListing()
                listing.isJSON = isJSON
                if !snapshot.isDatabase { listing.write(snapshot.image.store, to: output) }
                KeyListing(isJSON: isJSON).write(v3Keys, to: output)
            } catch {
                progress.end()
                isWhole = false
                if isJSON { output.line(damaged(file, error)) } else { output.line("\(error)") }
            }
        }
        return isWhole
    }

    private static func files(
        _ path: String, _ storage: some FileStorage
    ) throws(DumpError) -> [String] {
        let kind = try storage.lookUp(path)
        if kind == .file { return [path] }
        guard kind != nil else { throw DumpError("\(path) does not exist. Check the path.") }
        let own = SnapshotDirectory(path, storage: storage)
        let ownNames = try DumpError.catching { () throws(StorageError) in try own.list() }
        if !ownNames.isEmpty { return ownNames.map { own.path(of: $0) } }
        let files = try MemberFiles.locate(path, storage: storage)
        guard let snapPath = files.snapPath else {
            throw DumpError("\(path) is a wal dir, without snapshots. Specify the data dir.")
        }
        let (directory, names) = try files.snapshots(storage)
        // The snapshots of an etcd 3 have only its v2 keys.
        let database = names.contains { $0.format == .kvd } ? nil : files.databasePath(storage)
        let paths = names.map { directory.path(of: $0) } + [database].compactMap { $0 }
        guard !paths.isEmpty else { throw DumpError("\(snapPath) has no snapshot yet.") }
        return paths
    }

    private static func damaged(_ file: String, _ error: DumpError) -> JSONObject {
        var line = JSONObject()
        line.string("file", file)
        line.string("damage", "\(error)")
        return line
    }

    private static func write(_ file: String, _ snapshot: LoadedSnapshot, to output: Output) {
        let image = snapshot.image
        output.line(file)
        guard !snapshot.isDatabase else {
            output.line("  format:       etcd 3 database")
            output.line("  v3:           \(V3Summary(image.v3).text)")
            return output.line("  bytes:        \(snapshot.fileBytes)")
        }
        if let header = snapshot.header {
            output.line("  format:       kvd \(header.hasV3 ? 2 : 1)")
            output.line("  written by:   member \(header.member) of cluster \(header.cluster)")
            output.line("  written at:   \(RestorePoint.text(header.createdAt))")
            output.line("  history:      \(image.history.summary)")
        } else {
            output.line("  format:       etcd 2 JSON")
        }
        output.line("  index:        \(image.index) (term \(image.term))")
        let voters = image.confState.members.map { "\($0)" }.joined(separator: ", ")
        output.line("  members:      \(voters)")
        if image.clusterTime > 0 {
            output.line("  cluster time: \(RestorePoint.text(image.clusterTime))")
        }
        output.line("  store index:  \(image.store.currentIndex)")
        output.line("  hash:         \(ByteText.hex(image.contentHash, digits: 16))")
        output.line("  nodes:        \(image.nodeCount)")
        output.line("  events:       \(image.eventCount)")
        if image.v3.isOn { output.line("  v3:           \(V3Summary(image.v3).text)") }
        output.line(
            "  bytes:        \(snapshot.fileBytes), of \(snapshot.stateBytes) uncompressed"
                + (snapshot.header == nil ? "" : " (\(ratio(snapshot)) : 1)"))
    }

    /// The compression ratio with one decimal.
    private static func ratio(_ snapshot: LoadedSnapshot) -> String {
        let tenths = snapshot.stateBytes * 10 / max(1, snapshot.fileBytes)
        return "\(tenths / 10).\(tenths % 10)"
    }

    private static func json(_ file: String, _ snapshot: LoadedSnapshot) -> JSONObject {
        let image = snapshot.image
        var line = JSONObject()
        line.string("file", file)
        let format = snapshot.header.map { $0.hasV3 ? "kvd2" : "kvd1" }
        line.string("format", format ?? (snapshot.isDatabase ? "etcd3" : "etcd2"))
        if let header = snapshot.header {
            line.string("member", "\(header.member)")
            line.string("cluster", "\(header.cluster)")
            line.string("createdAt", RestorePoint.text(header.createdAt))
            image.history.add(to: &line)
        }
        line.number("index", image.index)
        line.number("term", image.term)
        line.strings("members", image.confState.members.map { "\($0)" })
        if image.clusterTime > 0 {
            line.string("clusterTime", RestorePoint.text(image.clusterTime))
        }
        line.number("storeIndex", image.store.currentIndex)
        line.string("hash", ByteText.hex(image.contentHash, digits: 16))
        line.number("nodes", image.nodeCount)
        line.number("events", image.eventCount)
        line.number("fileBytes", snapshot.fileBytes)
        line.number("stateBytes", snapshot.stateBytes)
        V3Summary(image.v3).add(to: &line)
        return line
    }
}

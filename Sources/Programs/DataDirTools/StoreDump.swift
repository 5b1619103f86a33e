import V2Store
import StateMachine
package import StorageIO
import TextFormats

/// `store`: the keys at the end of the committed log, or at a point before.
package struct StoreDump {
    package var directory = ""
    package var walDirectory: String?
    package var archive: String?
    package var restorePoint = RestorePoint.end
    /// A client's path, or a path in the store, where `/1` is the clients' `/`.
    package var path = ""
    package var showsValues = false
    package var isJSON = false

    package init() {}

    private var storePath: [UInt8] {
        let names = path.utf8.split(separator: UInt8(ascii: "/")).map { Array($0) }
        let isStorePath = names.first.map { name in
            ["0", "1", "2"].contains { name == Array($0.utf8) }
        }
        return (isStorePath == false ? Array("/1".utf8) : [])
            + names.flatMap { [UInt8(ascii: "/")] + $0 }
    }

    package func run(
        _ storage: some FileStorage, _ output: Output, _ progress: Progress
    ) throws(DumpError) -> Bool {
        let source = try StateSource.load(
            directory, wal: walDirectory, archive: archive, until: restorePoint, storage, progress)
        progress.end()
        let (state, image) = (source.state, source.state.image())
        let wallOffset = state.clock.wallOffset
        let syncedAt = RestorePoint.text(TimeToLive.shifted(image.clusterTime, by: wallOffset))
        if isJSON {
            var line = JSONObject()
            line.number("index", state.appliedIndex)
            line.number("term", state.appliedTerm)
            line.number("storeIndex", image.store.currentIndex)
            line.string("hash", ByteText.hex(state.contentHash, digits: 16))
            line.number("nodes", image.nodeCount)
            if image.clusterTime > 0 {
                line.string("clusterTime", syncedAt)
            }
            output.line(line)
        } else {
            let time = image.clusterTime > 0 ? ", \(syncedAt)" : ""
            output.line(
                "# index \(state.appliedIndex) (term \(state.appliedTerm)), store index "
                    + "\(image.store.currentIndex), \(image.nodeCount) nodes, hash "
                    + "\(ByteText.hex(state.contentHash, digits: 16))\(time)")
        }
        var listing = NodeListing()
        (listing.prefix, listing.showsValues) = (storePath, showsValues)
        (listing.isJSON, listing.wallOffset) = (isJSON, wallOffset)
        listing.write(image.store, to: output)
        return true
    }
}

import V2Store
import StateMachine
package import StorageIO
import TextFormats

/// `store`: the keys at the end of the committed log, or at a point before.
package struct StoreDump {
    package enum KeySpace: String, CaseIterable, Sendable {
        case v2 = "2"
        case v3 = "3"
    }

    package var directory = ""
    package var walDirectory: String?
    package var archive: String?
    package var restorePoint = RestorePoint.end
    /// nil lists both.
    package var keySpace: KeySpace?
    /// Prints the sizes of v3 keys by prefixes of this depth, in place of the keys.
    package var sizesDepth: Int?
    /// A client's path, or a path in the store, where `/1` is the clients' `/`. For v3 a prefix.
    package var path = ""
    package var showsValues = false
    package var display = ValueDisplay.bytes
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
        guard sizesDepth == nil || keySpace != .v2 else {
            throw .usage("--sizes applies to v3 keys. Use it without --api 2.")
        }
        let source = try load(storage, progress)
        progress.end()
        for note in source.notes { write(note: note, to: output) }
        if keySpace != .v3, sizesDepth == nil { writeV2(source.state, to: output) }
        let view = source.state.v3.view
        if keySpace == .v3 || sizesDepth != nil || (keySpace == nil && view.isOn) {
            writeV3(V3View(keys: view.keys, users: view.users), to: output)
        }
        return true
    }

    /// The v2 keys of an etcd 3 are shown even if its database cannot be used.
    private func load(
        _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> StateSource {
        func load(importsEtcdData: Bool) throws(DumpError) -> StateSource {
            try StateSource.load(
                directory, wal: walDirectory, archive: archive,
                .init(target: restorePoint, importsEtcdData: importsEtcdData), storage, progress)
        }
        do throws(DumpError) { return try load(importsEtcdData: keySpace != .v2) } catch {
            guard keySpace == nil, sizesDepth == nil, var source = try? load(importsEtcdData: false)
            else { throw error }
            source.notes.append("the v3 keys are not shown: \(error)")
            return source
        }
    }

    private func write(note: String, to output: Output) {
        var line = JSONObject()
        line.string("note", note)
        if isJSON { output.line(line) } else { output.line("# \(note)") }
    }

    private func writeV3(_ view: V3View, to output: Output) {
        var line = JSONObject()
        V3Summary(view).add(to: &line)
        if isJSON { output.line(line) } else { output.line("# v3: \(V3Summary(view).text)") }
        let prefix = Array(path.utf8)
        if let sizesDepth {
            PrefixSizes(view.keys, below: prefix, depth: sizesDepth).write(
                isJSON: isJSON, to: output)
        } else {
            KeyListing(prefix: prefix, showsValues: showsValues, isJSON: isJSON, display: display)
                .write(view.keys, to: output)
        }
    }

    private func writeV2(_ state: MemberState, to output: Output) {
        let image = state.image()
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
    }
}

import TextFormats
import V3Model
import V3Store

/// Prints the keys of a v3 store.
struct KeyListing {
    var prefix: [UInt8] = []
    var showsValues = false
    var isJSON = false
    var display = ValueDisplay.bytes

    func write(_ keys: RevisionView, to output: Output) {
        var cursor = keys.keys(in: KeyRange(prefix: prefix), at: keys.revision)
        while !output.isClosed, let kv = cursor.next() {
            if isJSON { output.line(json(kv)) } else { output.line(text(kv)) }
        }
    }

    private func text(_ kv: KeyValue) -> String {
        var text = ByteText.quoted(Array(kv.key))
        text += " created=\(kv.createRevision) modified=\(kv.modRevision) version=\(kv.version)"
        text += " bytes=\(kv.value.count)"
        if kv.lease != 0 { text += " lease=\(ByteText.lease(kv.lease))" }
        guard showsValues else { return text }
        guard let lines = display.lines(Array(kv.value)) else {
            return "\(text) \(ByteText.quoted(Array(kv.value)))"
        }
        return ([text] + lines).joined(separator: "\n    ")
    }

    private func json(_ kv: KeyValue) -> JSONObject {
        var line = JSONObject()
        line.bytes("key", Array(kv.key))
        line.number("createRevision", kv.createRevision)
        line.number("modRevision", kv.modRevision)
        line.number("version", kv.version)
        line.number("bytes", kv.value.count)
        if kv.lease != 0 { line.string("lease", ByteText.lease(kv.lease)) }
        if showsValues { line.bytes("value", Array(kv.value)) }
        return line
    }
}

extension ByteText {
    /// As etcdctl prints the id of a lease.
    static func lease(_ id: Int64) -> String {
        id < 0 ? String(id, radix: 16) : hex(UInt64(id), digits: 16)
    }
}

internal import V3Model

/// The lines of `--write-out=fields`: `"Name" : value`.
struct FieldLines {
    private(set) var text = ""

    mutating func add(_ name: String, _ value: some CustomStringConvertible) {
        text += "\"\(name)\" : \(value)\n"
    }

    mutating func add(_ name: String, quoting bytes: some Sequence<UInt8>) {
        add(name, GoString.quoted(Array(bytes)))
    }

    mutating func endGroup() { text += "\n" }

    mutating func add(_ header: ResponseHeader) {
        add("ClusterID", header.clusterID)
        add("MemberID", header.memberID)
        add("Revision", header.revision)
        add("RaftTerm", header.raftTerm)
    }

    mutating func add(_ kv: KeyValue?, prefix: String = "") {
        guard let kv else { return }
        add(prefix + "Key", quoting: kv.key)
        add(prefix + "CreateRevision", kv.createRevision)
        add(prefix + "ModRevision", kv.modRevision)
        add(prefix + "Version", kv.version)
        add(prefix + "Value", quoting: kv.value)
        add(prefix + "Lease", kv.lease)
    }

    mutating func add(_ response: ResponseOp) {
        switch response {
        case .range(let range):
            add(range.header)
            for kv in range.kvs { add(kv) }
            add("More", range.more)
            add("Count", range.count)
        case .put(let put):
            add(put.header)
            add(put.prevKv, prefix: "Prev")
        case .deleteRange(let deletion):
            add(deletion.header)
            add("Deleted", deletion.deleted)
            for kv in deletion.prevKvs { add(kv, prefix: "Prev") }
        case .txn(let transaction):
            add(transaction.header)
            add("Succeeded", transaction.succeeded)
            for part in transaction.responses { add(part) }
        case .empty: break
        }
    }
}

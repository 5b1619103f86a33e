internal import V3Model

/// The lines of `--write-out=simple`. Keys and values are printed as their bytes.
struct SimpleLines {
    private let isHex: Bool
    private(set) var lines: [[UInt8]] = []

    init(isHex: Bool) { self.isHex = isHex }

    mutating func add(_ line: String) { lines.append(Array(line.utf8)) }
    mutating func add(bytes: [UInt8]) { lines.append(bytes) }

    mutating func add(_ kv: KeyValue?, isValueOnly: Bool = false) {
        guard let kv else { return }
        for bytes in isValueOnly ? [kv.value] : [kv.key, kv.value] {
            lines.append(isHex ? bytes.flatMap { GoString.escape($0).utf8 } : Array(bytes))
        }
    }

    mutating func add(_ response: ResponseOp) {
        switch response {
        case .range(let range): for kv in range.kvs { add(kv) }
        case .put(let put):
            add("OK")
            add(put.prevKv)
        case .deleteRange(let deletion):
            add("\(deletion.deleted)")
            for kv in deletion.prevKvs { add(kv) }
        case .txn(let transaction):
            add(transaction.succeeded ? "SUCCESS" : "FAILURE")
            for part in transaction.responses {
                add("")
                add(part)
            }
        case .empty: break
        }
    }
}

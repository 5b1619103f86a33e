import StateMachine
import V2Store
import V3Model
import V3Store

/// The largest keys of both APIs, by the size of key and value. It blocks.
struct LargestKeys {
    /// The largest first.
    private(set) var rows: [TrafficRow] = []

    init(_ view: ReadView) {
        var cursor = view.v3.keys.keys(in: .all, at: 0)
        while let kv = cursor.next() {
            consider(kv.key, bytes: kv.withFields { $0.key.count + $0.value.count }, api: 3)
        }
        let root = Array("/1".utf8).withUnsafeBytes { try? view.v2Tree.node(at: $0) }
        guard var walk = root?.walk(isRecursive: true, skipsHidden: false) else { return }
        var (path, ends) = ([UInt8](), [Int]())
        while let step = walk.next() {
            switch step {
            case .open(let node), .file(let node):
                ends.append(path.count)
                path.append(UInt8(ascii: "/"))
                node.withName { path += $0 }
                guard !node.isDirectory else { continue }
                consider(path[...], bytes: path.count + node.valueBytesCount, api: 2)
            case .close: break
            }
            path.removeLast(path.count - (ends.popLast() ?? 0))
        }
    }

    private mutating func consider(_ key: ArraySlice<UInt8>, bytes: Int, api: Int) {
        if rows.count == TrafficReport.rowsMax {
            guard bytes > rows[rows.count - 1].totalBytes else { return }
            rows.removeLast()
        }
        var row = TrafficRow(api: api, name: String(decoding: key.prefix(1000), as: UTF8.self))
        row.totalBytes = bytes
        rows.insert(row, at: rows.firstIndex { $0.totalBytes < bytes } ?? rows.count)
    }
}

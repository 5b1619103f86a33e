internal import ClientPort
internal import RouteServer
internal import V2Store

/// The form of an answer to a GET.
struct ListingPlan {
    var isRecursive = false
    var keysOnly = false
    /// Answer with the number of nodes instead of the nodes.
    var isCount = false
    /// The most nodes to write, not counting directories reopened on the way to them.
    var limit = Int.max
    var time = AnswerTime()
    /// The store's index of the listed version.
    var version: UInt64 = 0
}

/// Writes the answer to a GET: a file, or a directory with its content.
///
/// Children are sorted by their bytes at every level, with and without `sorted=true`. Hidden nodes
/// and their content are left out. Source: `reference/client-api.md` §4.
///
/// A large directory is written in pieces. Call `begin`, then `resume` until it returns true. Each
/// call may come from another thread, because the listed version does not change.
struct ListingWriter: ~Copyable {
    /// The size of a piece. It takes about 100 µs, and most answers are smaller.
    static let pieceBytesMax = 64 << 10
    private static let pieceStepsMax = 4096
    private static let shortPieceBytes = 8 << 10

    private(set) var pieceBytes = pieceBytesMax
    private var plan = ListingPlan()
    private var walk: NodeWalk?
    /// The key of the directory being written, escaped for JSON.
    private var key = ByteWriter(capacity: 256)
    /// The same, escaped for a query. Empty if there is no limit.
    private var place = ByteWriter(capacity: 256)
    private var levels: [Level] = []
    /// Directories that the walk began in. They are written only if the page has a node below them.
    private var reopened: [Node] = []
    /// Nodes written or counted.
    private var count = 0
    /// Whether the last answer has a `next`.
    private(set) var isCut = false

    private struct Level {
        let directory: NodeAttributes
        /// Lengths of `key` and `place` in front of this directory's own name.
        let parentKeyCount: Int
        let parentPlaceCount: Int
        var hasChildren = false
    }

    /// - Parameters:
    ///   - node: the node at `key`.
    ///   - key: the client's key; empty for the root.
    ///   - after: the last node of the page before, relative to `key`; empty for the first page.
    /// - Returns: whether the answer is complete. If not, call `resume`.
    mutating func begin(
        _ node: Node, key clientKey: UnsafeRawBufferPointer,
        after: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0),
        _ plan: ListingPlan, into out: inout ByteWriter
    ) -> Bool {
        out.append("{\"action\":\"get\",\"node\":{")
        self.plan = plan
        (count, isCut) = (0, false)
        guard node.isDirectory else {
            writeRoot(node, key: clientKey, into: &out)
            return true
        }
        key.removeAll()
        key.append(jsonEscaped: clientKey)
        place.removeAll()
        if plan.limit != .max { place.append(queryEscaped: clientKey) }
        levels.removeAll(keepingCapacity: true)
        open(node, parentKeyCount: 0, parentPlaceCount: 0, into: &out)
        if after.isEmpty {
            walk = node.walk(isRecursive: plan.isRecursive, skipsHidden: true)
        } else {
            walk = node.walk(
                isRecursive: plan.isRecursive, skipsHidden: true, after: after,
                entered: &reopened)
        }
        return resume(into: &out)
    }

    /// Small pieces let many listings that begin together fit into the budget.
    mutating func fitPieces(to budget: Budget, isFirst: Bool) {
        // Beyond the budget, only a listing that fits into its first piece is served.
        let short =
            isFirst && budget.isExceeded ? V2Connection.smallAnswerBytes : Self.shortPieceBytes
        pieceBytes = budget.used > budget.limit / 2 ? short : Self.pieceBytesMax
    }

    /// Writes the next piece. Returns whether it was the last.
    mutating func resume(into out: inout ByteWriter) -> Bool {
        var steps = Self.pieceStepsMax
        while out.count < pieceBytes, steps > 0 {
            steps -= 1
            guard let step = walk?.next() else {
                finish(isCut: false, into: &out)
                return true
            }
            guard take(step, into: &out) else {
                finish(isCut: true, into: &out)
                return true
            }
        }
        return false
    }

    /// Returns false if the limit is reached.
    private mutating func take(_ step: NodeWalk.Step, into out: inout ByteWriter) -> Bool {
        if case .close = step {
            if reopened.popLast() != nil || plan.isCount { return true }
            close(into: &out)
            out.append("}")
            return true
        }
        if count == plan.limit { return false }
        count += 1
        if plan.isCount { return true }
        for directory in reopened { enter(directory, into: &out) }
        reopened.removeAll()
        switch step {
        case .file(let file): writeFile(file, into: &out)
        case .open(let directory):
            enter(directory, into: &out)
            if count == plan.limit { notePlace(behind: nil) }
        case .close: break
        }
        return true
    }

    private mutating func finish(isCut: Bool, into out: inout ByteWriter) {
        self.isCut = isCut
        reopened.removeAll()
        walk = nil
        while levels.count > 1 {
            close(into: &out)
            out.append("}")
        }
        close(into: &out)
        out.append("}")
        if plan.isCount {
            out.append(",\"count\":")
            out.append(decimal: UInt64(count))
        }
        if isCut {
            out.append(",\"next\":\"after=")
            out.append(lastPlace)
            out.append("&version=")
            out.append(decimal: plan.version)
            out.append("\"")
        }
        out.append("}\n")
    }

    private mutating func writeRoot(
        _ file: Node, key clientKey: UnsafeRawBufferPointer, into out: inout ByteWriter
    ) {
        var attributes = file.attributes
        attributes.hasValue = !plan.keysOnly && !plan.isCount
        file.withValue { value in
            out.append(node: attributes, key: clientKey, value: value, at: plan.time)
        }
        out.append(plan.isCount ? "},\"count\":0}\n" : "}}\n")
    }

    // MARK: - Pages

    /// The last node of this page, escaped for a query.
    private var lastPlace: [UInt8] = []

    /// - Parameter file: a file in the current directory; nil for the directory itself.
    private mutating func notePlace(behind file: Node?) {
        let directoryCount = place.count
        if let file {
            place.append("/")
            file.withName { place.append(queryEscaped: $0) }
        }
        lastPlace = Array(place.bytes)
        place.truncate(to: directoryCount)
    }

    // MARK: - Directories

    private mutating func enter(_ directory: Node, into out: inout ByteWriter) {
        startChild(into: &out)
        let (keyCount, placeCount) = (key.count, place.count)
        key.append(UInt8(ascii: "/"))
        directory.withName { key.append(jsonEscaped: $0) }
        if plan.limit != .max {
            place.append(UInt8(ascii: "/"))
            directory.withName { place.append(queryEscaped: $0) }
        }
        open(directory, parentKeyCount: keyCount, parentPlaceCount: placeCount, into: &out)
    }

    /// Writes the fields before `nodes`.
    private mutating func open(
        _ directory: Node, parentKeyCount: Int, parentPlaceCount: Int, into out: inout ByteWriter
    ) {
        if key.count > 0 {
            out.append("\"key\":\"")
            out.append(key.bytes)
            out.append("\",")
        }
        out.append("\"dir\":true")
        let attributes = directory.attributes
        if !attributes.isPermanent {
            out.append(expiration: attributes.expiration, at: plan.time)
        }
        levels.append(
            Level(
                directory: attributes, parentKeyCount: parentKeyCount,
                parentPlaceCount: parentPlaceCount))
    }

    /// Writes the end of `nodes` and the fields after it.
    private mutating func close(into out: inout ByteWriter) {
        guard let level = levels.popLast() else { preconditionFailure("close follows open") }
        if level.hasChildren { out.append("]") }
        out.append(indicesOf: level.directory, after: true)
        key.truncate(to: level.parentKeyCount)
        place.truncate(to: level.parentPlaceCount)
    }

    /// Writes the text before a child's fields.
    private mutating func startChild(into out: inout ByteWriter) {
        let last = levels.count - 1
        out.append(levels[last].hasChildren ? ",{" : ",\"nodes\":[{")
        levels[last].hasChildren = true
    }

    private mutating func writeFile(_ file: Node, into out: inout ByteWriter) {
        startChild(into: &out)
        out.append("\"key\":\"")
        out.append(key.bytes)
        out.append("/")
        file.withName { out.append(jsonEscaped: $0) }
        out.append("\"")
        if !plan.keysOnly {
            file.withValue { value in
                out.append(",\"value\":")
                out.append(jsonString: value)
            }
        }
        let attributes = file.attributes
        if !attributes.isPermanent {
            out.append(expiration: attributes.expiration, at: plan.time)
        }
        out.append(indicesOf: attributes, after: true)
        out.append("}")
        if count == plan.limit { notePlace(behind: file) }
    }
}

extension ByteWriter {
    /// Escapes everything but letters, digits and `-._~/`.
    fileprivate mutating func append(queryEscaped text: UnsafeRawBufferPointer) {
        for byte in text {
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-")...UInt8(ascii: "/"),
                UInt8(ascii: "_"), UInt8(ascii: "~"):
                append(byte)
            default:
                append(UInt8(ascii: "%"))
                append(Self.hexDigit(byte >> 4))
                append(Self.hexDigit(byte & 15))
            }
        }
    }
}

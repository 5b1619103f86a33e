internal import TextFormats

/// The JSON body of a keys API response.
///
/// Foundation's decoder stops at 512 levels of nesting, and each directory takes two.
struct KeysBody {
    var action = KeysResponse.Action(rawValue: "")
    var node = KVClient.Node(key: "")
    var prevNode: KVClient.Node?
    /// The query parameters that request the next page. Only kvd sends them.
    var next: String?

    /// Twice kvd's limit for keys. Copying and freeing a node recurse into its children.
    static let depthMax = 2048

    /// Returns nil if the bytes are not a keys API response.
    init?(_ bytes: [UInt8]) {
        let isWhole = bytes.withUnsafeBytes { bytes in
            var json = JSONPull(bytes)
            var name: [UInt8] = []
            json.expect("{", "an object")
            while json.nextField(&name) {
                if json.takeNull() { continue }
                switch String(decoding: name, as: UTF8.self) {
                case "action": action = KeysResponse.Action(rawValue: json.text())
                case "node": node = json.node(in: bytes)
                case "prevNode": prevNode = json.node(in: bytes)
                case "next": next = json.text()
                default: json.skip()
                }
            }
            return json.isFine && json.peek() == 0
        }
        guard isWhole, !action.rawValue.isEmpty, !node.key.isEmpty else { return nil }
    }
}

extension JSONPull {
    fileprivate mutating func text() -> String {
        var bytes: [UInt8] = []
        string(into: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Servers write a stored U+FFFD as it is, and escape the one that stands for another byte.
    private mutating func storedText(in document: UnsafeRawBufferPointer) -> (String, isLossy: Bool)
    {
        let (start, text) = (offset, text())
        guard isFine, text.utf8.contains(0xEF) else { return (text, false) }
        let source = Array(document[start..<offset]).replacing(#"\\"#.utf8, with: [0])
        return (text, source.contains(#"\ufffd"#.utf8))
    }

    /// Reads a node with all its descendants, without recursion.
    fileprivate mutating func node(in document: UnsafeRawBufferPointer) -> KVClient.Node {
        var (parents, node, name) = ([KVClient.Node](), KVClient.Node(key: "/"), [UInt8]())
        expect("{", "a node")
        while isFine {
            if nextField(&name) {
                guard beginsChildren(afterField: name, of: &node, document) else { continue }
            } else {
                guard var parent = parents.popLast() else { break }
                parent.children.append(node)
                swap(&node, &parent)
                if take("]") { continue }
                expect(",", "a comma")
            }
            if parents.count == KeysBody.depthMax { fail("fewer levels") }
            parents.append(node)
            node = KVClient.Node(key: "/")
            expect("{", "a node")
        }
        return node
    }

    /// Reads a field's value into `node`. Returns true if it is a list whose first child follows.
    private mutating func beginsChildren(
        afterField name: [UInt8], of node: inout KVClient.Node, _ document: UnsafeRawBufferPointer
    ) -> Bool {
        if takeNull() { return false }
        switch String(decoding: name, as: UTF8.self) {
        case "key": (node.key, node.isKeyLossy) = storedText(in: document)
        case "value": (node.value, node.isValueLossy) = storedText(in: document)
        case "dir": node.isDirectory = bool()
        case "createdIndex": node.createdIndex = unsigned()
        case "modifiedIndex": node.modifiedIndex = unsigned()
        case "ttl": node.secondsToLive = signed()
        case "expiration": node.expirationText = text()
        case "nodes":
            expect("[", "a list")
            return !take("]")
        default: skip()
        }
        return false
    }
}

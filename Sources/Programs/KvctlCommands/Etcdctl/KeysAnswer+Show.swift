import KVClient
import TextFormats

extension KVClient.Node {
    /// etcd's answers give the root no key.
    var printedKey: String { key == "/" ? "" : key }
}

extension KeysAnswer {
    /// Prints the answer in one of the formats of `--output`.
    func show(_ format: String) {
        switch format {
        case "simple":
            if action == "delete" {
                Console.print("PrevNode.Value: \(previousNode?.value ?? "")")
            } else {
                Console.print(node.value ?? "")
            }
        case "extended": showExtended()
        case "json": Console.print(json)
        default: Console.error("Unsupported output format: \(format)")
        }
    }

    private func showExtended() {
        var lines = [
            "Key: \(node.printedKey)", "Created-Index: \(node.createdIndex)",
            "Modified-Index: \(node.modifiedIndex)",
        ]
        if let previousNode { lines.append("PrevNode.Value: \(previousNode.value ?? "")") }
        lines += ["TTL: \(node.secondsToLive ?? 0)", "Index: \(storeIndex)"]
        if action != "delete" { lines += ["", node.value ?? ""] }
        Console.print(lines.joined(separator: "\n"))
    }

    private var json: String {
        let previous = previousNode.map(Self.json) ?? "null"
        return "{\"action\":\(JSONText.quoted(action)),\"node\":\(Self.json(node)),"
            + "\"prevNode\":\(previous)}"
    }

    /// Uses the fields and field order of the Go client, which differ from the server's.
    private static func json(_ node: Node) -> String {
        var text = "{\"key\":\(JSONText.quoted(node.printedKey))"
        if node.isDirectory { text += ",\"dir\":true" }
        text += ",\"value\":\(JSONText.quoted(node.value ?? ""))"
        let children = node.children.map(json).joined(separator: ",")
        text += ",\"nodes\":\(children.isEmpty ? "null" : "[\(children)]")"
        text += ",\"createdIndex\":\(node.createdIndex),\"modifiedIndex\":\(node.modifiedIndex)"
        if let expiration = node.expirationText { text += ",\"expiration\":\"\(expiration)\"" }
        if let ttl = node.secondsToLive, ttl != 0 { text += ",\"ttl\":\(ttl)" }
        return text + "}"
    }
}

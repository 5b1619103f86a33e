internal import Foundation
internal import KVClient
internal import TextFormats

/// A key or a directory that an import is to write.
struct ImportedNode: Equatable, Sendable {
    /// The line of the file on which it begins.
    var line: Int
    var key: ByteString
    /// nil for a directory.
    var value: ByteString?
    var ttl: Int64?
    /// In Unix nanoseconds.
    var expiration: Int64?

    /// Returns the TTL to write at this time, which is 0 or less if the node has expired.
    func secondsLeft(at now: Int64) -> Int64? {
        guard let expiration else { return ttl }
        let left = Int64(((Double(expiration) - Double(now)) / 1e9).rounded(.up))
        // This machine's clock may be behind the cluster's.
        return min(left, ttl ?? .max)
    }
}

/// The format of `export` and `import`: JSON objects, in a row or in arrays.
///
///     {"expiration":"2026-11-27T10:00:30Z","key":"/a","ttl":30,"value":"text"}
///     {"dir":true,"key":"/empty"}
///     {"keyBase64":"/w==","valueBase64":"/w=="}          bytes that are not UTF-8; only in v3
///
/// The answers of the v2 API, with `node` and `nodes`, are read too.
package struct ExportFile {
    struct ParseError: Error, Equatable, CustomStringConvertible {
        let line: Int
        let cause: String

        var description: String { "line \(line): \(cause)" }
    }

    private(set) var nodes: [ImportedNode] = []
    /// Fields that kvctl does not know, which may be misspelled.
    private(set) var unknownFields: Set<String> = []
    private let hasDirectories: Bool
    private var line = 1

    private static let newline = UInt8(ascii: "\n")
    /// The limit of the v3 API.
    private static let ttlMax = 9e9
    private static let knownFields: Set = [
        "key", "keybase64", "value", "valuebase64", "dir", "ttl", "expiration", "node", "nodes",
        "action", "prevnode", "createdindex", "modifiedindex", "createrevision", "modrevision",
        "version", "lease",
    ]

    /// The keys, for a store without directories. Each has the shortest TTL on its path.
    var keysWithoutDirectories: [ImportedNode] {
        let expiring = nodes.filter { $0.value == nil && $0.ttl != nil }.map { ($0.key, $0) }
        let directories = Dictionary(expiring) { $1 }
        return nodes.filter { $0.value != nil }.map { node in
            var node = node
            for key in sequence(first: node.key, next: \.parent) where !directories.isEmpty {
                guard let above = directories[key], above.ttl ?? .max < node.ttl ?? .max else {
                    continue
                }
                (node.ttl, node.expiration) = (above.ttl, above.expiration)
            }
            return node
        }
    }

    static func line(of entry: Entry) throws -> String {
        struct Line: Encodable {
            var key, keyBase64, value, valueBase64, expiration: String?
            var dir: Bool?
            var ttl: Int64?
        }
        var line = Line(expiration: entry.expiration, ttl: entry.secondsToLive.map { max(1, $0) })
        (line.key, line.keyBase64) = entry.key.jsonFields
        if let value = entry.value { (line.value, line.valueBase64) = value.jsonFields }
        if entry.value == nil { line.dir = true }
        return try JSONOutput.line(line)
    }

    /// Reads a file as an import does, and writes its nodes as an export does. For the fuzzer.
    package static func rewrite(_ bytes: [UInt8], hasDirectories: Bool) throws -> [UInt8] {
        let file = try ExportFile(utf8: bytes, hasDirectories: hasDirectories)
        return try (hasDirectories ? file.nodes : file.keysWithoutDirectories).flatMap { node in
            let entry = Entry(
                key: node.key, value: node.value, secondsToLive: node.ttl)
            return Array(try line(of: entry).utf8) + [newline]
        }
    }

    /// - Parameter hasDirectories: whether keys are paths of the v2 API.
    init(utf8 bytes: [UInt8], hasDirectories: Bool) throws(ParseError) {
        self.hasDirectories = hasDirectories
        // The exports of kvctl 0.2.0 can begin with its prompt.
        var rest = bytes.dropFirst(bytes.starts(with: "Password: ".utf8) ? 10 : 0)
        var openArrays = 0
        while let byte = rest.first {
            var length = 1
            switch byte {
            case UInt8(ascii: "{"): length = try readObject(rest)
            case UInt8(ascii: "["): openArrays += 1
            case UInt8(ascii: "]") where openArrays > 0: openArrays -= 1
            case UInt8(ascii: ","), 0x20, 0x09, 0x0D, Self.newline, 0x1A, 0x1E: break
            // Files that were joined have a byte order mark at the start of each part.
            case 0xEF where rest.starts(with: [0xEF, 0xBB, 0xBF]): length = 3
            case _ where byte == UInt8(ascii: "#") || rest.starts(with: "//".utf8):
                length = rest.prefix { $0 != Self.newline && $0 != 0x0D }.count
            default:
                throw error(
                    "expected an object such as {\"key\":\"/a\",\"value\":\"1\"}, and found "
                        + "\(Self.excerpt(rest))"
                )
            }
            line += rest.prefix(length).count { $0 == Self.newline }
            rest = rest.dropFirst(length)
        }
        guard openArrays == 0 else { throw error("the file ends before its ]. It is cut off") }
    }

    private func error(_ cause: String) -> ParseError { ParseError(line: line, cause: cause) }

    private static func excerpt(_ rest: ArraySlice<UInt8>) -> String {
        let text = rest.prefix(24).prefix { $0 != newline && $0 != 0x0D }
        return text.isEmpty ? "the end of the line" : GoText.quoted(ByteString(text).description)
    }

    /// Reads the object at the start of `rest`, and returns its length.
    private mutating func readObject(_ rest: ArraySlice<UInt8>) throws(ParseError) -> Int {
        // If the object is malformed, this length includes the first wrong byte.
        let length = rest.withUnsafeBytes { bytes in
            var json = JSONPull(bytes)
            json.skip()
            return min(bytes.count, json.offset + (json.isFine ? 0 : 1))
        }
        let object: JSONValue
        do { object = try JSONValue(parsing: Array(rest.prefix(length))) } catch {
            line += rest.prefix(error.offset).count { $0 == Self.newline }
            let found = Self.excerpt(rest.dropFirst(error.offset))
            switch error.code {
            case .unexpectedEnd: throw self.error("the file ends inside an object. It is cut off")
            case .badEscape: throw self.error("JSON has no such escape. Write a backslash as \\\\")
            case .tooDeep: throw self.error(error.description)
            default: throw self.error("JSON does not allow \(found) here")
            }
        }
        try add(object)
        return length
    }

    private mutating func add(_ object: JSONValue) throws(ParseError) {
        let fields = try fields(of: object)
        if let node = fields["node"] { return try add(node) }
        var children: [JSONValue] = []
        if case .array(let listed)? = fields["nodes"] { children = listed }
        let isDirectory = try isDirectory(fields["dir"])
        guard
            let name = try bytes("key", in: fields)
                ?? (isDirectory && !children.isEmpty ? "/" : nil)
        else { throw error("the object has no \"key\"") }
        var node = ImportedNode(
            line: line, key: try key(name), value: try bytes("value", in: fields))
        // Tools that make tables of objects fill in an empty value.
        if isDirectory, node.value == "" { node.value = nil }
        guard isDirectory == (node.value == nil) else {
            throw error("\(name) needs either a \"value\" or \"dir\":true")
        }
        (node.ttl, node.expiration) = (try ttl(fields["ttl"]), try time(fields["expiration"]))
        if hasDirectories, node.key == "/" {
            guard isDirectory else { throw error("/ is a directory, and cannot have a value") }
        } else {
            nodes.append(node)
        }
        for child in children { try add(child) }
    }

    /// Returns the fields that are not null, by their names in lower case.
    private mutating func fields(of object: JSONValue) throws(ParseError) -> [String: JSONValue] {
        guard case .object(let listed) = object else { throw error("a node is not an object") }
        var fields: [String: JSONValue] = [:]
        for field in listed where field.value != .null {
            let name = field.key.trimmingSpaces().lowercased()
            guard fields.updateValue(field.value, forKey: name) == nil else {
                throw error("the object has \"\(name)\" twice")
            }
            if !Self.knownFields.contains(name), unknownFields.count < 10 {
                unknownFields.insert(field.key)
            }
        }
        return fields
    }

    private func key(_ name: ByteString) throws(ParseError) -> ByteString {
        guard !name.bytes.isEmpty else { throw error("the key is empty") }
        guard hasDirectories else { return name }
        guard name.starts(with: "/"), name.text != nil else {
            throw error(
                "\(name) is not a v2 key: those are text and begin with /. For v3 add --api 3")
        }
        let path = PercentEncoding.canonicalPath(name.bytes)
        return ByteString(
            path.count > 1 && path.last == ByteString.slash ? path.dropLast() : path[...])
    }

    private func bytes(
        _ name: String, in fields: [String: JSONValue]
    ) throws(ParseError) -> ByteString? {
        if let encoded = fields[name + "base64"] {
            guard fields[name] == nil, case .string(let text) = encoded,
                let data = Data(base64Encoded: text)
            else { throw error("\"\(name)Base64\" must be base64, and the only \(name)") }
            guard !hasDirectories || ByteString(data).text != nil else {
                throw error("the \(name) is not UTF-8, which v2 needs. For v3 add --api 3")
            }
            return ByteString(data)
        }
        switch fields[name] {
        case nil, .null?: return nil
        case .string(let text)?, .number(let text)?: return ByteString(text)
        case .bool(let flag)?: return ByteString("\(flag)")
        case .array?, .object?:
            throw error(
                "\"\(name)\" is an object or a list. Write it as a string, as jq's tojson does")
        }
    }

    private func isDirectory(_ field: JSONValue?) throws(ParseError) -> Bool {
        switch field {
        case nil, .string("")?: return false
        case .bool(let flag)?: return flag
        case .string(let text)?, .number(let text)?:
            if let flag = GoValue.bool(text) { return flag }
        default: break
        }
        throw error("\"dir\" is neither true nor false")
    }

    private func ttl(_ field: JSONValue?) throws(ParseError) -> Int64? {
        switch field {
        case nil, .string("")?: return nil
        case .string(let text)?, .number(let text)?:
            if let seconds = Double(text.trimmingSpaces()), (1...Self.ttlMax).contains(seconds),
                let whole = Int64(exactly: seconds)
            {
                return whole
            }
        default: break
        }
        throw error("\"ttl\" must be whole seconds, at least 1. Omit it for a permanent key")
    }

    private func time(_ field: JSONValue?) throws(ParseError) -> Int64? {
        guard let field, field != .string("") else { return nil }
        guard case .string(let text) = field,
            let time = CivilTime.unixNanoseconds(rfc3339: Self.rfc3339(text))
        else { throw error("\"expiration\" is not a time such as 2026-11-27T10:00:00Z") }
        return time
    }

    /// Other tools put a space before the time, or no colon into the offset.
    private static func rfc3339(_ text: String) -> String {
        var text = text.trimmingSpaces().replacing(" ", with: "T", maxReplacements: 1)
        if let sign = text.dropLast(4).last, "+-".contains(sign),
            text.suffix(4).allSatisfy(\.isNumber)
        {
            text.insert(":", at: text.index(text.endIndex, offsetBy: -2))
        }
        return text
    }
}

extension ByteString {
    /// The bytes as text if they are UTF-8, or else in base64.
    var jsonFields: (text: String?, base64: String?) {
        text.map { ($0, nil) } ?? (nil, Data(bytes).base64EncodedString())
    }
}

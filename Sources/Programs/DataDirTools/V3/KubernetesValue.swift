import ProtoWire
import TextFormats

/// A value of Kubernetes as text. It needs no schema of any kind of object: the envelope and the
/// metadata are the same for all, and other fields keep their numbers.
///
///     "k8s\0" {1 {1 apiVersion, 2 kind}, 2 the object {1 metadata, …}}
///     "k8s:enc:PROVIDER:VERSION:NAME:" and encrypted bytes
///
/// `kubernetes.js` does the same for the page.
package struct KubernetesValue {
    private typealias Bytes = ArraySlice<UInt8>

    private enum Value {
        case number(UInt64)
        case bytes(Bytes)
    }

    private typealias Fields = [(number: Int, value: Value)]

    /// The meaning of a field of the metadata.
    private indirect enum Shape {
        case plain, flag, time
        /// An entry of a map: `{1 key, 2 value}`.
        case pair
        case message([Int: (name: String, shape: Shape)])
    }

    /// One line, such as `Pod kube-system/dns (v1)`.
    package let summary: String
    private var head: [String] = []
    private var object: Fields = []
    /// A Secret that is stored as JSON.
    private var json: String?
    private var isSecret = false

    private static let depthMax = 32
    /// kubectl copies the whole object into this annotation.
    private static let copyName = "kubectl.kubernetes.io/last-applied-configuration"

    private static var metadata: Shape {
        let owner = Shape.message([
            1: ("kind", .plain), 3: ("name", .plain), 4: ("uid", .plain), 5: ("apiVersion", .plain),
            6: ("controller", .flag), 7: ("blockOwnerDeletion", .flag),
        ])
        let manager = Shape.message([
            1: ("manager", .plain), 2: ("operation", .plain), 3: ("apiVersion", .plain),
            4: ("time", .time), 6: ("fieldsType", .plain), 7: ("fieldsV1", .plain),
            8: ("subresource", .plain),
        ])
        return .message([
            1: ("name", .plain), 2: ("generateName", .plain), 3: ("namespace", .plain),
            4: ("selfLink", .plain), 5: ("uid", .plain), 6: ("resourceVersion", .plain),
            7: ("generation", .plain), 8: ("creationTimestamp", .time),
            9: ("deletionTimestamp", .time), 10: ("deletionGracePeriodSeconds", .plain),
            11: ("labels", .pair), 12: ("annotations", .pair), 13: ("ownerReferences", owner),
            14: ("finalizers", .plain), 17: ("managedFields", manager),
        ])
    }

    /// Returns nil for other values.
    package init?(_ bytes: [UInt8]) {
        if bytes.starts(with: "k8s:enc:".utf8) {
            let parts = bytes.prefix(300).split(separator: UInt8(ascii: ":"), maxSplits: 5)
            guard parts.count == 6 else { return nil }
            let words = parts[2...4].map { Self.text($0) }
            summary =
                "encrypted by Kubernetes with \(words[0]) \(words[1]), key \(words[2]), "
                + ByteText.size(bytes.count)
            return
        }
        if bytes.starts(with: #"{"kind":"Secret","apiVersion":"v1""#.utf8) {
            (summary, isSecret) = ("Secret (v1) as JSON", true)
            json = Self.text(bytes.last == 0x0a ? bytes.dropLast() : bytes[...])
            return
        }
        guard bytes.starts(with: "k8s\0".utf8), let envelope = Self.fields(bytes.dropFirst(4)),
            let type = Self.bytes(1, envelope).flatMap(Self.fields),
            let version = Self.bytes(1, type).map(Self.text),
            let kind = Self.bytes(2, type).map(Self.text)
        else { return nil }
        let content = Self.bytes(2, envelope).flatMap(Self.fields)
        let meta = content.flatMap { Self.bytes(1, $0) }.flatMap(Self.fields) ?? []
        let names = [3, 1].compactMap { Self.bytes($0, meta) }.filter { !$0.isEmpty }.map(Self.text)
        summary = "\(kind) \(names.joined(separator: "/"))\(names.isEmpty ? "" : " ")(\(version))"
        head = ["kind: \(kind)", "apiVersion: \(version)"]
        if content == nil { head.append("# the object is not a protobuf message") }
        (object, isSecret) = (content ?? [], kind == "Secret" && version == "v1")
    }

    /// Returns lines without control characters.
    package func lines(showsSecrets: Bool) -> [String] {
        if let json { return [showsSecrets ? json : "\(summary), \(Self.hidden(json.utf8.count))"] }
        guard !head.isEmpty else { return [summary] }
        var writer = Writer(lines: head, hides: isSecret && !showsSecrets)
        var names: [Int: (name: String, shape: Shape)] = [1: ("metadata", Self.metadata)]
        if isSecret {
            names[2] = ("data", .pair)
            names[4] = ("stringData", .pair)
        }
        writer.add(object, names, depth: 0)
        return writer.lines
    }

    private static func hidden(_ count: Int) -> String {
        "(\(count) bytes, which --show-secrets shows)"
    }

    // MARK: Protobuf

    /// Returns nil if the bytes are no message of varints and strings, the only types in use.
    private static func fields(_ bytes: Bytes) -> Fields? {
        bytes.withUnsafeBytes { raw in
            var (reader, fields) = (WireReader(raw), Fields())
            do throws(WireError) {
                while let field = try reader.nextField() {
                    guard field.wireType != 0 else {
                        fields.append((field.number, .number(try reader.varint())))
                        continue
                    }
                    let count = try reader.bytes(of: field).count
                    let end = bytes.startIndex + reader.offset
                    fields.append((field.number, .bytes(bytes[end - count..<end])))
                }
            } catch {
                return nil
            }
            return fields
        }
    }

    private static func bytes(_ number: Int, _ fields: Fields) -> Bytes? {
        for case (number, .bytes(let bytes)) in fields { return bytes }
        return nil
    }

    /// Quotes the bytes unless they can be read without.
    private static func text(_ bytes: Bytes) -> String {
        let isPlain = bytes.allSatisfy { (0x20..<0x7f).contains($0) }
        guard isPlain, let first = bytes.first, first != 0x20, bytes.last != 0x20 else {
            return ByteText.quoted(Array(bytes))
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private struct Writer {
        var lines: [String]
        let hides: Bool

        private mutating func line(_ text: String, _ depth: Int) {
            lines.append(String(repeating: "  ", count: depth) + text)
        }

        mutating func add(
            _ fields: Fields, _ names: [Int: (name: String, shape: Shape)], depth: Int
        ) {
            var previous = 0
            for (number, value) in fields {
                defer { previous = number }
                let (name, shape) = names[number] ?? ("\(number)", .plain)
                switch (value, shape) {
                case (.number(let flag), .flag): line("\(name): \(flag != 0)", depth)
                case (.number(let value), _): line("\(name): \(Int64(bitPattern: value))", depth)
                // Kubernetes also writes the fields that are not set.
                case (.bytes(let bytes), _) where bytes.isEmpty && names[number] != nil: break
                case (.bytes(let bytes), .pair):
                    if number != previous { line("\(name):", depth) }
                    addPair(bytes, isData: depth == 0, depth: depth + 1)
                case (.bytes(let bytes), _): add(bytes, as: name, shape, depth: depth)
                }
            }
        }

        private mutating func addPair(_ bytes: Bytes, isData: Bool, depth: Int) {
            let pair = KubernetesValue.fields(bytes) ?? []
            let key = KubernetesValue.text(KubernetesValue.bytes(1, pair) ?? [])
            let value = KubernetesValue.bytes(2, pair) ?? []
            let isHidden = hides && (isData || key == KubernetesValue.copyName)
            let shown = isHidden ? KubernetesValue.hidden(value.count) : KubernetesValue.text(value)
            line("\(key): \(shown)", depth)
        }

        private mutating func add(_ bytes: Bytes, as name: String, _ shape: Shape, depth: Int) {
            // Short texts can be parsed as messages, which nearly all begin with a control byte.
            let isText =
                bytes.first ?? 0x20 >= 0x20 && String(validating: bytes, as: UTF8.self) != nil
                && !bytes.contains { $0 < 0x20 && $0 != 0x0a && $0 != 0x09 }
            guard !isText, depth < KubernetesValue.depthMax,
                let inner = KubernetesValue.fields(bytes)
            else {
                return line("\(name): \(KubernetesValue.text(bytes))", depth)
            }
            if case .time = shape, case .number(let seconds)? = inner.first?.value,
                seconds < 1 << 37
            {
                return line("\(name): \(CivilTime(unixSeconds: Int64(seconds)).rfc3339)", depth)
            }
            line("\(name):", depth)
            guard case .message(let names) = shape else { return add(inner, [:], depth: depth + 1) }
            add(inner, names, depth: depth + 1)
        }
    }
}

/// How a command shows the values of Kubernetes.
package enum ValueDisplay: Sendable {
    case bytes
    case objects(showsSecrets: Bool)

    /// A terminal gets objects, and a pipe the bytes unless a flag asks for objects.
    package init(isTerminal: Bool, decodes: Bool, showsSecrets: Bool) {
        self = isTerminal || decodes || showsSecrets ? .objects(showsSecrets: showsSecrets) : .bytes
    }

    /// Returns nil if the value is to be shown as it is.
    package func lines(_ value: [UInt8]) -> [String]? {
        guard case .objects(let showsSecrets) = self else { return nil }
        return KubernetesValue(value)?.lines(showsSecrets: showsSecrets)
    }
}

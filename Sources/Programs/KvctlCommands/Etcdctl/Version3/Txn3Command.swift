import V3Model

/// `txn` reads three lists from standard input. An empty line ends each.
///
///     mod("key") > "0"          comparisons
///
///     put key "new value"       operations if all of them hold
///
///     get key                   operations otherwise
///
enum Txn3Command {
    static let command = Etcdctl3Command(
        "txn", "runs comparisons and operations from standard input as one transaction",
        flags: [GoFlag("interactive", "i", usage: "prompts for each of the three lists")]
    ) { context in
        let cluster = try context.cluster()
        func list<Element>(_ prompt: String, _ parse: ([UInt8]) throws -> Element) throws
            -> [Element]
        {
            if context.flags.bool("interactive") { Console.print(prompt) }
            return try lines().map(parse)
        }
        let request = TxnRequest(
            compare: try list("compares:", comparison),
            success: try list("success requests (get, put, del):", operation),
            failure: try list("failure requests (get, put, del):", operation))
        let response: TxnResponse = try await cluster.write("kv/txn", request)
        try context.output.show(response) {
            $0.add(.txn(response))
        } fields: {
            $0.add(.txn(response))
        }
    }

    private static let listBytesMax = 128 << 20

    /// Input that ends early is refused, because a part of a transaction must not run.
    private static func lines() throws(Etcdctl3Error) -> [[UInt8]] {
        var (lines, size) = ([[UInt8]](), 0)
        while let line = Console.readLine() {
            let text = line.drop(while: isSpace)
            guard !text.isEmpty else { return lines }
            size += text.count + 64
            guard size <= listBytesMax else {
                throw Etcdctl3Error("a list has more than 128 MiB", .badInput)
            }
            lines.append(Array(text))
        }
        throw Etcdctl3Error("EOF: each of the three lists has to end with an empty line", .badInput)
    }

    private static func isSpace(_ byte: UInt8) -> Bool { byte == 32 || (9...13).contains(byte) }

    private static let relations: [String: Compare.Relation] = [
        "=": .equal, "!=": .notEqual, "<": .less, ">": .greater,
    ]

    /// Reads `TARGET("KEY") RELATION "VALUE"`.
    static func comparison(_ line: [UInt8]) throws(Etcdctl3Error) -> Compare {
        let malformed = Etcdctl3Error(
            "malformed comparison: \(CommandWord(bytes: line).text). "
                + "An example: mod(\"key\") > \"0\"",
            .badInput)
        let target = line.prefix { $0 != UInt8(ascii: "(") }
        var rest = line.dropFirst(target.count + 1).drop(while: isSpace)
        guard let key = GoString.take(from: &rest), rest.popFirst() == UInt8(ascii: ")") else {
            throw malformed
        }
        rest = rest.drop(while: isSpace)
        let symbol = rest.prefix { !isSpace($0) }
        rest = rest.dropFirst(symbol.count).drop(while: isSpace)
        guard let relation = relations[String(decoding: symbol, as: UTF8.self)],
            let value = GoString.take(from: &rest), rest.allSatisfy(isSpace),
            let (kind, operand) = operand(String(decoding: target, as: UTF8.self), value)
        else { throw malformed }
        return Compare(result: relation, target: kind, key: key, operand: operand)
    }

    private static func operand(_ target: String, _ value: [UInt8]) -> (
        Compare.Target, Compare.Operand
    )? {
        let text = CommandWord(bytes: value).text
        return switch target {
        case "ver", "version": Int64(text).map { (.version, .version($0)) }
        case "c", "create": Int64(text).map { (.create, .createRevision($0)) }
        case "m", "mod": Int64(text).map { (.mod, .modRevision($0)) }
        case "val", "value": (.value, .value(value))
        case "lease": Int64(text, radix: 16).map { (.lease, .lease($0)) }
        default: nil
        }
    }

    /// Reads a `put`, `get` or `del` with its flags.
    static func operation(_ line: [UInt8]) throws(Etcdctl3Error) -> RequestOp {
        let commands = [Key3Commands.put, Key3Commands.get, Key3Commands.delete]
        guard let words = words(line), words.count > 1,
            let command = commands.first(where: { $0.path == [words[0].text] }),
            let flags = try? PosixFlags(command.flags, parsing: Array(words.dropFirst()))
        else {
            throw Etcdctl3Error("invalid txn request: \(CommandWord(bytes: line).text)", .badInput)
        }
        try command.check(argumentsCount: flags.arguments.count)
        return switch words[0].text {
        case "put": .put(try Key3Commands.putRequest(flags) { [] })
        case "get": .range(try Key3Commands.rangeRequest(flags))
        default: .deleteRange(try Key3Commands.deleteRequest(flags))
        }
    }

    /// Splits a line at white space outside quotes. Returns nil if a quoted word is malformed.
    private static func words(_ line: [UInt8]) -> [CommandWord]? {
        var (rest, words) = (line[...], [CommandWord]())
        while let first = rest.first {
            if first == UInt8(ascii: "\"") {
                guard let bytes = GoString.take(from: &rest) else { return nil }
                words.append(CommandWord(bytes: bytes))
            } else if first == UInt8(ascii: "'") {
                guard let end = rest.dropFirst().firstIndex(of: first) else { return nil }
                words.append(CommandWord(bytes: Array(rest[..<end].dropFirst())))
                rest = rest[(end + 1)...]
            } else {
                let word = rest.prefix { !isSpace($0) }
                words.append(CommandWord(bytes: Array(word)))
                rest = rest.dropFirst(word.count)
            }
            rest = rest.drop(while: isSpace)
        }
        return words
    }
}

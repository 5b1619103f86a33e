internal import TextFormats

/// Flags as etcdctl 3 reads them, anywhere before `--`: `--name value`, `--name=value`, `-n value`
/// and `-nvalue`. A switch takes a value only after `=`.
struct PosixFlags: Sendable {
    private struct Token {
        /// With its dashes.
        let written: String
        let flag: GoFlag?
        var value: [UInt8]?

        var wantsNextWord: Bool {
            if case .bool? = flag?.kind { false } else { value == nil }
        }

        /// nil if the word is no flag.
        init?(_ word: CommandWord, _ flags: [GoFlag]) {
            let (dash, equals) = (UInt8(ascii: "-"), UInt8(ascii: "="))
            guard word.bytes.count > 1, word.bytes[0] == dash else { return nil }
            let isLong = word.bytes[1] == dash
            let end = isLong ? word.bytes.firstIndex(of: equals) ?? word.bytes.count : 2
            let rest = word.bytes[end...]
            value = rest.isEmpty ? nil : Array(rest.dropFirst(rest.first == equals ? 1 : 0))
            written = String(decoding: word.bytes[..<end], as: UTF8.self)
            let name = String(decoding: word.bytes[(isLong ? 2 : 1)..<end], as: UTF8.self)
            flag = flags.first { $0.names.contains(name) && isLong == (name.count > 1) }
        }
    }

    private let flags: [GoFlag]
    private var values: [String: [String]] = [:]
    private(set) var arguments: [CommandWord] = []
    /// The number of arguments before `--`; nil if there is no such word.
    private(set) var separator: Int?

    init(_ flags: [GoFlag], parsing words: [CommandWord]) throws(Etcdctl3Error) {
        self.flags = flags
        var rest = words[...]
        while let word = rest.popFirst() {
            if word == "--" {
                separator = arguments.count
                arguments += rest
                return
            }
            guard let token = Token(word, flags) else {
                arguments.append(word)
                continue
            }
            guard let flag = token.flag else {
                throw Etcdctl3Error("unknown flag: \(token.written)")
            }
            guard
                let value = token.wantsNextWord
                    ? rest.popFirst()?.bytes : token.value ?? Array("true".utf8)
            else {
                throw Etcdctl3Error("flag needs an argument: \(token.written)")
            }
            try add(CommandWord(bytes: value).exactText, to: flag, source: token.written)
        }
    }

    /// Returns the positions of the words before `--` that are not flags or their values.
    static func argumentPositions(in words: [CommandWord], _ flags: [GoFlag]) -> [Int] {
        var (positions, isValue) = ([Int](), false)
        for (position, word) in words.enumerated() where !exchange(&isValue, with: false) {
            if word == "--" { break }
            if let token = Token(word, flags) {
                isValue = token.wantsNextWord
            } else {
                positions.append(position)
            }
        }
        return positions
    }

    /// Takes each flag that is not set from its variable, such as `ETCDCTL_DIAL_TIMEOUT`.
    mutating func fill(_ flags: [GoFlag], from environment: [String: String]) throws(Etcdctl3Error)
    {
        for flag in flags where !isSet(flag.names[0]) {
            let variable = "ETCDCTL_" + flag.names[0].uppercased().replacing("-", with: "_")
            guard let value = environment[variable], !value.isEmpty else { continue }
            try add(value, to: flag, source: variable)
        }
    }

    private mutating func add(_ value: String, to flag: GoFlag, source: String)
        throws(Etcdctl3Error)
    {
        guard flag.accepts(value) else {
            throw Etcdctl3Error("invalid argument \(GoText.quoted(value)) for \(source)")
        }
        values[flag.names[0], default: []].append(value)
    }

    // MARK: - Values

    func isSet(_ name: String) -> Bool { values[name] != nil }

    func text(_ name: String) -> String {
        values[name]?.last ?? flags.first { $0.names[0] == name }?.defaultValue ?? ""
    }

    /// Returns the elements of all values, which commas separate.
    func list(_ name: String) -> [String] {
        (values[name] ?? [text(name)]).flatMap { $0.split(separator: ",") }.map {
            String($0).trimmingSpaces()
        }
    }

    func bool(_ name: String, default value: Bool = false) -> Bool {
        GoValue.bool(text(name)) ?? value
    }
    func integer(_ name: String) -> Int64 { Int64(GoValue.integer(text(name)) ?? 0) }
    func duration(_ name: String) -> Duration { GoValue.duration(text(name)) ?? .zero }
}

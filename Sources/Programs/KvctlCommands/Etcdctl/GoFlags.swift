internal import TextFormats

/// A flag of etcdctl. Its names are as Go's `cli` package joins them: `output, o`.
struct GoFlag: Sendable {
    enum Kind: Sendable {
        case bool
        case text(String)
        case number(String)
        case duration(String)
        case list
    }

    let names: [String]
    /// An alias that etcdctl 3 accepts with `ETCDCTL_API=2`. The help does not show it.
    let laterName: String?
    let kind: Kind
    let usage: String

    init(_ names: String..., laterName: String? = nil, kind: Kind = .bool, usage: String) {
        (self.names, self.laterName, self.kind, self.usage) = (names, laterName, kind, usage)
    }

    static let help = GoFlag("help", "h", usage: "show help")
    static let version = GoFlag("version", "v", usage: "print the version")

    /// The flag's line in the help, without the usage text.
    var summary: String {
        let prefixed = names.map { ($0.count == 1 ? "-" : "--") + $0 }
        let joined = prefixed.joined(separator: ", ")
        switch kind {
        case .bool: return joined
        case .text(""): return joined + " "
        case .text(let value), .duration(let value), .number(let value):
            return "\(joined) \"\(value)\""
        case .list: return "\(joined) [\(prefixed[0]) option \(prefixed[0]) option]"
        }
    }

    var defaultValue: String {
        switch kind {
        case .text(let value), .duration(let value), .number(let value): value
        case .bool, .list: ""
        }
    }

    func accepts(_ value: String) -> Bool {
        switch kind {
        case .bool: GoValue.bool(value) != nil
        case .number: GoValue.integer(value) != nil
        case .duration: GoValue.duration(value) != nil
        case .text, .list: true
        }
    }
}

/// The values of a command line's flags, and the arguments after them.
struct GoFlagSet {
    private let flags: [GoFlag]
    private var values: [String: [CommandWord]] = [:]
    private(set) var arguments: [CommandWord] = []
    /// Whether parsing stopped at an error. The flags before the error still apply.
    private(set) var isBroken = false

    init(_ flags: [GoFlag], parsing words: [CommandWord]) {
        self.flags = flags
        var scanner = GoFlagScanner(words.map(\.bytes))
        while !isBroken, let token = scanner.next() { isBroken = !set(token, &scanner) }
        arguments = scanner.rest.map { CommandWord(bytes: $0) }
    }

    /// Returns false if the flag is malformed or unknown, or if its value is invalid.
    private mutating func set(_ token: GoFlagScanner.Token, _ scanner: inout GoFlagScanner) -> Bool
    {
        guard case .flag(let written, let given) = token,
            let flag = flags.first(where: { $0.names.contains(written) || $0.laterName == written })
        else { return false }
        let name = flag.names.contains(written) ? written : flag.names[0]
        let bytes =
            if case .bool = flag.kind { given ?? Array("true".utf8) } else {
                given ?? scanner.nextWord()
            }
        guard let value = bytes.map(CommandWord.init(bytes:)), flag.accepts(value.text) else {
            return false
        }
        if case .list = flag.kind {
            values[name, default: []].append(value)
        } else {
            values[name] = [value]
        }
        return true
    }

    /// The two names of one flag that were both used; nil if there are none.
    var doubled: (String, String)? {
        for flag in flags where flag.names.count > 1 {
            let used = flag.names.filter { values[$0] != nil }
            if used.count > 1 { return (used[1], used[0]) }
        }
        return nil
    }

    // MARK: - Values

    func all(_ name: String) -> [CommandWord] {
        let names = flags.first { $0.names.contains(name) }?.names ?? []
        return names.lazy.compactMap { values[$0] }.first ?? []
    }

    func bytes(_ name: String) -> [UInt8] { all(name).first?.bytes ?? [] }

    func text(_ name: String) -> String {
        all(name).first?.text ?? flags.first { $0.names.contains(name) }?.defaultValue ?? ""
    }

    func bool(_ name: String) -> Bool { GoValue.bool(text(name)) ?? false }
    func integer(_ name: String) -> Int { GoValue.integer(text(name)) ?? 0 }
    func duration(_ name: String) -> Duration { GoValue.duration(text(name)) ?? .zero }
}

/// The flags' values and their sources. Flags without one have their default.
@dynamicMemberLookup
struct FlagValues: Sendable {
    enum Source: Equatable, Sendable {
        case commandLine
        /// The variable's full name.
        case environment(String)
        /// A line of the configuration file.
        case file(line: Int)
        /// Another flag, such as `addr` for `advertise-client-urls`.
        case derived(from: String)
    }

    private struct Value {
        let text: String
        let source: Source
    }

    /// No flag is set.
    static let defaults = FlagValues()

    let role: ServerRole
    private var values: [String: Value] = [:]
    /// Words after the last flag.
    var leftOverWords: [String] = []
    /// The boolean flag directly before `leftOverWords`, which may be meant as its value.
    var booleanBeforeLeftOver: String?
    var notes: [ConfigurationNote] = []

    init(role: ServerRole = .member) { self.role = role }

    subscript<Typed>(dynamicMember row: KeyPath<FlagTable, Flag<Typed>>) -> Typed {
        let flag = FlagTable.rows[keyPath: row]
        return flag.value(of: text(flag.definition.name))
    }

    /// Returns a flag's value in canonical form, or its default.
    func text(_ name: String) -> String {
        guard let flag = FlagTable.flag(name) else {
            preconditionFailure("the table has no flag \(name)")
        }
        return values[name]?.text ?? flag.defaultValue
    }

    /// Whether the flag was given on the command line, in the environment or in the file.
    func isSet(_ name: String) -> Bool {
        switch values[name]?.source {
        case .commandLine, .environment, .file: true
        case .derived, nil: false
        }
    }

    /// The variables of the flags that the environment set.
    var variables: [String: String] {
        values.compactMapValues { value in
            guard case .environment(let key) = value.source else { return nil }
            return key
        }
    }

    /// nil without a configuration file.
    var filePlaces: FilePlaces? {
        let lines = values.compactMapValues { value -> Int? in
            guard case .file(let line) = value.source else { return nil }
            return line
        }
        let path = text("config-file")
        return path.isEmpty ? nil : FilePlaces(path: path, lines: lines)
    }

    var dataDirectory: String { self.dataDir.isEmpty ? "\(self.name).etcd" : self.dataDir }

    mutating func unset(_ name: String) { values[name] = nil }

    var setNames: Set<String> { Set(values.keys.filter(isSet)) }

    mutating func set(_ name: String, to text: String, by source: Source) {
        precondition(FlagTable.flag(name) != nil, "only flags of the table have values")
        values[name] = Value(text: text, source: source)
    }
}

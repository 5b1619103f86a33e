internal import TextFormats

/// Reads the server's flags from a command line.
///
/// Booleans have no following word. Scanning stops at a request for help. If a flag occurs twice,
/// the last value counts. Source: `reference/cli.md` §1.
enum CommandLineScanner {
    enum End: Equatable {
        case complete
        case help
    }

    /// Reads all words. Go stops at the first fault, this scanner continues to find the others.
    static func scan(
        _ arguments: [String], _ addresses: AddressPlaceholders, into values: inout FlagValues,
        faults: inout [ConfigurationError]
    ) -> End {
        // A container's command names etcd before the flags, also if kvd is the entry point.
        let namesEtcd = ["etcd", "/usr/local/bin/etcd"].contains(arguments.first)
        let words = arguments.dropFirst(namesEtcd ? 1 : 0)
        var scanner = GoFlagScanner(words.map { Array($0.utf8) })
        var lastBoolean: String?
        while let token = scanner.next() {
            lastBoolean = nil
            switch token {
            case .malformed(let word): faults.append(.badFlagSyntax(word))
            case .flag(let name, let given):
                guard let flag = FlagTable.flag(name) else {
                    if faults.isEmpty, name == "help" || name == "h" { return .help }
                    faults.append(.unknownFlag(name, nearest: NearestName.to(name)))
                    // The next word is most likely the unknown flag's value.
                    if given == nil, scanner.rest.first?.first != UInt8(ascii: "-") {
                        _ = scanner.nextWord()
                    }
                    continue
                }
                if given == nil, flag.isBooleanLike { lastBoolean = flag.name }
                let value = given ?? (flag.isBooleanLike ? Array("true".utf8) : scanner.nextWord())
                guard let value else {
                    faults.append(.missingArgument(flag.name))
                    continue
                }
                set(flag, to: text(value), addresses, in: &values, faults: &faults)
            }
        }
        values.leftOverWords = scanner.rest.map(text)
        values.booleanBeforeLeftOver = lastBoolean
        return .complete
    }

    private static func text(_ word: [UInt8]) -> String { String(decoding: word, as: UTF8.self) }

    private static func set(
        _ flag: FlagDefinition, to value: String, _ addresses: AddressPlaceholders,
        in values: inout FlagValues, faults: inout [ConfigurationError]
    ) {
        do throws(ValueError) {
            let text = try flag.canonical(value, addresses, &values.notes)
            values.set(flag.name, to: text, by: .commandLine)
            if let note = flag.noteOnUse() { values.notes.append(note) }
        } catch {
            if LenientFlags.forgive(error, in: value, of: flag, by: .commandLine, &values) {
                return
            }
            faults.append(.badValue(value, flag: flag.name, error))
        }
    }
}

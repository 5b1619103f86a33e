import ArgumentParser
import KVClient

/// A command that takes a key or a directory, which can be completed.
protocol KeyCommand: ClusterCommand {
    var key: String { get }
    /// Whether the command line makes sense only in v2.
    var isOnlyOfV2: Bool { get }
}

extension KeyCommand {
    var isOnlyOfV2: Bool { false }
    var subject: KeySpaceChoice.Subject? { isOnlyOfV2 ? nil : .keys(key) }
}

/// A command that shows a directory. It is followed by a hint if the other API has keys there.
protocol DirectoryCommand: KeyCommand {}

/// A command whose key is in a group of arguments.
protocol GroupedKeyCommand: KeyCommand {
    associatedtype Arguments: ArgumentsWithKey
    var arguments: Arguments { get }
}

protocol ArgumentsWithKey: ParsableArguments {
    var key: String { get }
}

extension GroupedKeyCommand {
    var key: String { arguments.key }
}

extension GroupedKeyCommand where Arguments == DirectoryArguments {
    var isOnlyOfV2: Bool { true }
}

struct KeyArguments: ArgumentsWithKey {
    @Argument(help: "The key.", completion: KeyCompletion.kind)
    var key: String
}

struct WriteArguments: ArgumentsWithKey {
    @Argument(help: "The key.", completion: KeyCompletion.kind)
    var key: String
    @Argument(help: "The value. Default: all of standard input.")
    var value: String?
    @OptionGroup var ttl: TTLOption

    func bytes() -> [UInt8] { value.map { Array($0.utf8) } ?? Console.readAll() }

    func text() throws -> String {
        guard let text = String(validating: bytes(), as: UTF8.self) else {
            throw CommandError(
                "standard input is not UTF-8. Such a value would be altered when read.")
        }
        return text
    }
}

struct DirectoryArguments: ArgumentsWithKey {
    @Argument(
        help: ArgumentHelp("The directory.", valueName: "path"), completion: KeyCompletion.kind)
    var key: String
}

/// The arguments of a command about one user or role.
struct NameArguments: ParsableArguments {
    @Argument(help: "The name.")
    var name: String
}

struct TTLOption: ParsableArguments {
    @Option(help: ArgumentHelp("Delete it after this many seconds.", valueName: "seconds"))
    var ttl: Int64?

    var duration: Duration? { ttl.map { .seconds($0) } }

    func validate() throws {
        if let ttl, ttl <= 0 { throw ValidationError("--ttl must be at least 1 second.") }
    }
}

/// The condition that a key must meet for a write to succeed.
struct ComparisonOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Only if it has this value.", valueName: "value"))
    var ifValue: String?
    @Option(
        help: ArgumentHelp(
            "Only if it was last written at this index or revision.", valueName: "index"))
    var ifIndex: UInt64?

    var comparison: KVClient.Comparison? {
        ifIndex.map { .modifiedIndex($0) } ?? ifValue.map { .value($0) }
    }

    func validate() throws {
        if ifValue != nil, ifIndex != nil {
            throw ValidationError("Give --if-value or --if-index, not both.")
        }
        if ifIndex == 0 {
            throw ValidationError("No key has the index 0. Use mk to create a new key.")
        }
        if ifValue == "" {
            throw ValidationError("The API cannot compare with an empty value. Use --if-index.")
        }
    }
}

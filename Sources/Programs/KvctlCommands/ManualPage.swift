internal import Foundation

/// Generates the man page from the argument parser's description of the commands.
struct ManualPage {
    private struct Tool: Decodable { var command: Command }

    private struct Command: Decodable {
        var commandName: String
        var abstract: String?
        var discussion: String?
        var subcommands: [Command]?
        var arguments: [Argument]?
        var shouldDisplay: Bool?
    }

    private struct Argument: Decodable {
        struct Name: Decodable { var kind: String; var name: String }
        var kind: String
        var names: [Name]?
        var valueName: String?
        var abstract: String?
        var discussion: String?
        var defaultValue: String?
        var isOptional: Bool?
        var isRepeating: Bool?
        var shouldDisplay: Bool?
    }

    let text: String

    /// - Parameter help: the parser's description of all commands, as JSON.
    init(_ help: String) throws {
        let root = try JSONDecoder().decode(Tool.self, from: Data(help.utf8)).command
        var lines = [
            ".TH KVCTL 1 \"\" kvd", ".SH NAME",
            "kvctl \\- \(Self.escaped(root.abstract ?? ""))", ".SH SYNOPSIS", ".B kvctl",
            ".I command", "[options] [arguments]", ".br", ".B kvctl",
        ]
        if let discussion = root.discussion {
            lines += [".SH DESCRIPTION"] + Self.paragraphs(discussion)
        }
        let commands = Self.leaves(of: root, prefix: "")
        if let (_, first) = commands.first {
            let common = (first.arguments ?? []).filter { Self.isCommon($0) }
            lines += [".SH COMMON OPTIONS"] + common.flatMap(Self.lines)
        }
        lines.append(".SH COMMANDS")
        for (name, command) in commands { lines += Self.section(name, command) }
        lines += [
            ".SH SEE ALSO", ".BR kvd (1)", "",
        ]
        text = lines.joined(separator: "\n")
    }

    private static let commonNames: Set = [
        "endpoints", "user", "ca-file", "cert-file", "key-file", "output", "curl", "help",
    ]

    private static func isCommon(_ argument: Argument) -> Bool {
        (argument.names ?? []).contains { commonNames.contains($0.name) }
    }

    private static func leaves(of command: Command, prefix: String) -> [(String, Command)] {
        (command.subcommands ?? []).filter { $0.shouldDisplay != false && $0.commandName != "help" }
            .flatMap { child -> [(String, Command)] in
                let name = prefix + child.commandName
                guard child.subcommands?.contains(where: { $0.commandName != "help" }) == true
                else {
                    return [(name, child)]
                }
                return leaves(of: child, prefix: name + " ")
            }
    }

    private static func section(_ name: String, _ command: Command) -> [String] {
        let arguments = (command.arguments ?? [])
            .filter { $0.shouldDisplay != false && !isCommon($0) }
        let usage = arguments.filter { $0.kind == "positional" }.map { argument in
            let value = "<\(argument.valueName ?? "value")>"
            let repeated = argument.isRepeating == true ? "\(value)..." : value
            return argument.isOptional == true ? "[\(repeated)]" : repeated
        }
        var lines = [".SS \(escaped(([name] + usage).joined(separator: " ")))"]
        if let abstract = command.abstract { lines.append(escaped(abstract)) }
        if let discussion = command.discussion { lines += [".PP"] + paragraphs(discussion) }
        return lines + arguments.flatMap(Self.lines)
    }

    private static func lines(_ argument: Argument) -> [String] {
        var title = (argument.names ?? []).map { name in
            name.kind == "short" ? "-\(name.name)" : "--\(name.name)"
        }.joined(separator: ", ")
        if argument.kind == "positional" { title = "<\(argument.valueName ?? "value")>" }
        if argument.kind == "option" { title += " <\(argument.valueName ?? "value")>" }
        var text = [argument.abstract, argument.discussion].compactMap(\.self)
            .joined(separator: " ")
        if let value = argument.defaultValue { text += " Default: \(value)." }
        return [".TP", ".B \(escaped(title))", escaped(text)]
    }

    private static func paragraphs(_ text: String) -> [String] {
        text.split(separator: "\n", omittingEmptySubsequences: false)
            .map { $0.isEmpty ? ".PP" : escaped(String($0)) }
    }

    /// Escapes text so that dashes can be copied and `man` does not read a line as a request.
    private static func escaped(_ text: String) -> String {
        let escaped = text.replacing("\\", with: "\\e").replacing("-", with: "\\-")
        return escaped.hasPrefix(".") || escaped.hasPrefix("'") ? "\\&" + escaped : escaped
    }
}

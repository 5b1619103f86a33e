import Foundation

/// Runs test cases from text files in `Fixtures`, which hold commands and their expected output.
///
///     # What the case proves, and why its output is right.
///     command word key=value      one or more lines
///     ----
///     output                      none or more lines, ended by an empty one
///
/// `KVD_REWRITE=1 swift test --filter …` replaces the expected outputs by the actual ones. Review
/// that diff like code.
package enum DataDriven {
    package struct Command {
        package var name: String
        package var words: [String] = []
        package var options: [String: String] = [:]

        init(_ line: String) {
            let parts = line.split(separator: " ").map(String.init)
            name = parts[0]
            for part in parts.dropFirst() {
                let pair = part.split(separator: "=", maxSplits: 1).map(String.init)
                if pair.count == 2 { options[pair[0]] = pair[1] } else { words.append(part) }
            }
        }
    }

    package static func files(in folder: String) throws -> [String] {
        let path = Fixture.root.appending(path: folder).path(percentEncoded: false)
        return try FileManager.default.contentsOfDirectory(atPath: path)
            .filter { $0.hasSuffix(".txt") }.sorted().map { "\(folder)/\($0)" }
    }

    /// Runs a file. Returns the first line that is not as expected, or nil.
    package static func run(
        _ file: String, _ handle: (Command) throws -> [String]
    ) throws -> String? {
        let expected = try Fixture.text(file)
            .split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        guard expected[0].hasPrefix("# ") else { return "\(file): it does not say what it proves" }
        var (actual, commands): ([String], [Command]) = ([], [])
        var isInOutput = false
        for line in expected where !isInOutput || line.isEmpty {
            isInOutput = line == "----"
            actual.append(line)
            if isInOutput {
                for command in commands { actual += try handle(command) }
                commands = []
            } else if !line.isEmpty, !line.hasPrefix("#") {
                commands.append(Command(line))
            }
        }
        if ProcessInfo.processInfo.environment["KVD_REWRITE"] == "1" {
            try actual.joined(separator: "\n").write(
                to: Fixture.root.appending(path: file), atomically: true, encoding: .utf8)
            return nil
        }
        guard actual != expected else { return nil }
        let place = zip(actual, expected).prefix { $0 == $1 }.count
        return "\(file):\(place + 1): \(actual.dropFirst(place).first ?? "the end") instead of "
            + (expected.dropFirst(place).first ?? "the end")
    }
}

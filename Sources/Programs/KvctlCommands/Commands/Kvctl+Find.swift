import ArgumentParser
import KVClient

extension Kvctl {
    struct Find: KeyCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the keys that contain a string, or match a pattern.",
            discussion: """
                In a pattern, * stands for any text and ? for one character. It has to match the \
                whole key or its last component: kvctl find '/app/*/port'. Exit code 1 if none is \
                found.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The string or pattern to search for.")
        var pattern: String
        @Argument(help: "Only below this directory.", completion: KeyCompletion.kind)
        var directory = ""
        @Flag(name: .shortAndLong, help: "Ignore case.")
        var ignoreCase = false
        @Flag(name: .shortAndLong, help: "Search the values, too.")
        var values = false
        var key: String { directory }

        func run() async throws {
            let wanted = KeyPattern(pattern, ignoresCase: ignoreCase)
            let isJSON = connection.output == .json
            var count = 0
            try await connection.keySpace().walk(
                ByteString(directory), needsValues: values || isJSON
            ) { part in
                let found = part.filter { entry in
                    wanted.matches(entry.key) || wanted.matches(entry.key.name)
                        || values && entry.value.map(wanted.matches) == true
                }
                count += found.count
                Console.print(
                    lines: try found.map { entry in
                        isJSON
                            ? Array(try ExportFile.line(of: entry).utf8)
                            : (entry.value == nil ? entry.key.asDirectory : entry.key).bytes
                    })
            }
            await connection.hintAtOtherAPI(directory)
            if count == 0 { throw Exit(1) }
        }
    }
}

/// A text to look for, or a pattern with `*` and `?`.
struct KeyPattern {
    private let pattern: [Unicode.Scalar]
    private let ignoresCase: Bool

    init(_ text: String, ignoresCase: Bool) {
        let given = Array((ignoresCase ? text.lowercased() : text).unicodeScalars)
        pattern = given.contains("*") || given.contains("?") ? given : ["*"] + given + ["*"]
        self.ignoresCase = ignoresCase
    }

    func matches(_ bytes: ByteString) -> Bool {
        let text = Array(
            (ignoresCase ? bytes.description.lowercased() : bytes.description).unicodeScalars)
        var (inPattern, inText) = (0, 0)
        // Only the last star has to be tried with a longer text.
        var star: (inPattern: Int, inText: Int)?
        while inText < text.count {
            let wanted = inPattern < pattern.count ? pattern[inPattern] : nil
            if wanted == "*" {
                inPattern += 1
                star = (inPattern, inText)
            } else if wanted == "?" || wanted == text[inText] {
                (inPattern, inText) = (inPattern + 1, inText + 1)
            } else if let last = star {
                (inPattern, inText) = (last.inPattern, last.inText + 1)
                star = (inPattern, inText)
            } else {
                return false
            }
        }
        return pattern[inPattern...].allSatisfy { $0 == "*" }
    }
}

import Foundation
import ProcessSupport
import Testing

/// Runs the commands of these pages in order, and compares their output with the page.
///
/// `PageSession` gives them a folder, free ports and addresses of this machine.
@Suite(.serialized) struct CommandTests {
    @Test(arguments: [
        "README.md", "docs/v3-first-steps.md", "docs/migration.md", "docs/incidents.md",
    ])
    func commandsRun(_ path: String) throws {
        let steps = try MarkdownPage(path).steps
        #expect(steps.count > 3)
        let results = try PageSession(isInstalled: path != "README.md").run(steps)
        for (step, result) in zip(steps, results) {
            let place = "\(path):\(step.line): \(step.command)"
            #expect(result.status == 0, "\(place)\n\(result.output)\(result.errors)")
            guard let shown = step.output else { continue }
            #expect(
                PageOutput(result.output).matches(shown), "\(place) prints\n\(result.output)")
        }
        #expect(results.count == steps.count, "the rest of \(path) did not run")
    }

    @Test func whatTheTestItselfReads() {
        let page = """
            <!-- run: hidden 1 -->
            text
            ```console
            $ first a \\
                  b
            printed
            $ second
            ```
            <!-- skip: three machines -->
            ```sh
            third
            ```
            ```sh
            fourth <<'EOF'
              kept as it is
            EOF
            fifth
            ```
            """
        var reader = PageStepReader()
        for line in page.split(separator: "\n") { _ = reader.read(line, number: 1) }
        #expect(
            reader.steps.map(\.command) == [
                "hidden 1", "first a \\\nb", "second", "fourth <<'EOF'\n  kept as it is\nEOF",
                "fifth",
            ])
        #expect(reader.steps.map(\.output) == [nil, "printed\n", nil, nil, nil])
    }

    @Test func whatPrintsTheSame() {
        let output = PageOutput("{\"id\":\"8e9e05c52164694d\",\"index\":17,\"more\":[1]}\n")
        #expect(output.matches("{\"id\":\"ce2a822cea30bfca\",\"index\":4,\"more\":[1]}\n"))
        #expect(output.matches("{\"id\":\"ce2a822cea30bfca\",…}\n"))
        #expect(!output.matches("{\"id\":\"ce2a822cea30bfca\"}\n"))
    }
}

/// Compares a command's output with the page. Numbers and ids may differ, and `…` stands for any
/// text.
struct PageOutput {
    private let text: String

    init(_ text: String) { self.text = Self.withoutNumbers(text) }

    func matches(_ shown: String) -> Bool {
        var rest = text[...]
        let parts = Self.withoutNumbers(shown).split(
            separator: "…", omittingEmptySubsequences: false)
        guard rest.hasPrefix(parts[0]) else { return false }
        rest = rest.dropFirst(parts[0].count)
        for part in parts.dropFirst().dropLast() {
            guard let range = rest.range(of: part) else { return false }
            rest = rest[range.upperBound...]
        }
        return parts.count == 1 ? rest.isEmpty : rest.hasSuffix(parts[parts.count - 1])
    }

    private static func withoutNumbers(_ text: String) -> String {
        text.replacing(/\b[0-9a-f]{12,32}\b|[0-9a-f]{8}(?= ok)/, with: "ID").replacing(
            /[0-9]+/, with: "0"
        )
        .trimmingCharacters(in: .whitespacesAndNewlines)
    }
}

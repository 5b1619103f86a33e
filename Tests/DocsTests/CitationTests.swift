import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Checks that the files and sections exist that sources, scripts, fixtures and pages cite.
@Suite struct CitationTests {
    private static let folders = [
        "Sources", "Tests", "Scripts", "Fixtures", "docs", "Benchmarks", ".ci",
    ]

    private struct Citation: CustomStringConvertible {
        /// `FILE:LINE`
        var place: String
        var text: String

        var file: String { String(place.prefix { $0 != ":" }) }
        var description: String { "\(place): \(text)" }
    }

    /// All matches of `pattern`, an extended regular expression, in the repository's texts.
    private static func citations(_ pattern: String) throws -> [Citation] {
        let paths = folders + MarkdownPage.paths.filter { !$0.contains("/") } + ["Package.swift"]
        let text = try Invocation(
            ["grep", "-rInoE", "--exclude-dir=.build", "--exclude=*.resolved", pattern] + paths,
            in: ProcessSupport.packageFolder.path
        ).output()
        return text.split(separator: "\n").map { line in
            let parts = line.split(separator: ":", maxSplits: 2)
            return Citation(place: "\(parts[0]):\(parts[1])", text: String(parts[2]))
        }
    }

    @Test func citedFilesExist() throws {
        let names = Self.folders.joined(separator: "|").replacing(".", with: "\\.")
        let found = try Self.citations("(^|[^[:alnum:]_./-])(\(names))/[[:alnum:]_+./*-]+")
        #expect(found.count > 200)
        for citation in found {
            // Removes the text before the path, which is part of the match.
            let start = citation.text.firstIndex { $0.isLetter || $0 == "." }!
            var path = citation.text[start...]
            while let last = path.last, ".-/*".contains(last) { path.removeLast() }
            // A nested package cites files from its own folder.
            let home = citation.file.split(separator: "/")[0]
            #expect(
                Self.exists(String(path)) || Self.exists("\(home)/\(path)"), "\(citation)")
        }
    }

    @Test func citedSectionsExist() throws {
        let names = ["cli", "client-api", "discovery", "disk-format", "peer-protocol"]
        let pages = try names.map { try MarkdownPage("docs/reference/\($0).md") }
        let sections = Dictionary(uniqueKeysWithValues: zip(names, pages.map(\.sections)))
        let found = try Self.citations("(\(names.joined(separator: "|")))\\.md`? .*")
        #expect(found.count > 80)
        for citation in found {
            // A line may cite several pages.
            for match in citation.text.matches(of: /([a-z-]+)\.md`?((?:(?!\.md).)*)/) {
                guard let known = sections[String(match.1)] else { continue }
                for section in match.2.matches(of: /(?:^ |§|section )(\d+(?:\.\d+)?)/) {
                    #expect(known.contains(String(section.1)), "\(citation)")
                }
            }
        }
    }

    /// Whether the file or folder exists. A part in capitals, as in `Sources/A/X/X.swift`, stands
    /// for any name. A name may be incomplete, if code adds the rest.
    private static func exists(_ path: String) -> Bool {
        let pattern = path.split(separator: "/").map { part in
            let stem = part.prefix { $0 != "." }
            let isPlaceholder = !stem.isEmpty && stem.allSatisfy { $0.isUppercase }
            return isPlaceholder && !["README", "LICENSE", "ANNOTATED"].contains(stem)
                ? "*" + part.dropFirst(stem.count) : String(part)
        }.joined(separator: "/")
        let root = ProcessSupport.packageFolder.path
        var found = glob_t()
        defer { globfree(&found) }
        return glob("\(root)/\(pattern)", 0, nil, &found) == 0
            || glob("\(root)/\(pattern).*", GLOB_APPEND, nil, &found) == 0
    }
}

import Foundation
import ProcessSupport

/// The headings, links and commands of a Markdown page.
struct MarkdownPage {
    private(set) var headings: [String] = []
    /// The targets of links, each with its line.
    private(set) var links: [(line: Int, target: String)] = []
    private(set) var steps: [PageStep] = []

    /// - Parameter path: in the repository.
    init(_ path: String) throws {
        let url = ProcessSupport.packageFolder.appendingPathComponent(path)
        let text = try String(contentsOf: url, encoding: .utf8)
        var blocks = PageStepReader()
        for (offset, line) in text.split(separator: "\n", omittingEmptySubsequences: false)
            .enumerated()
        {
            let isCode = blocks.read(line, number: offset + 1)
            guard !isCode else { continue }
            if let heading = line.wholeMatch(of: /#{1,6} (.+)/) {
                headings.append(String(heading.1))
            }
            for link in line.matches(of: /\]\(([^)\s]+)\)/) {
                links.append((offset + 1, String(link.1)))
            }
        }
        steps = blocks.steps
    }

    /// All pages of the manual, and those beside the README.
    static let paths: [String] = {
        let root = ProcessSupport.packageFolder
        let beside = try? FileManager.default.contentsOfDirectory(atPath: root.path)
        let below = FileManager.default.enumerator(
            atPath: root.appendingPathComponent("docs").path)
        let pages = (beside ?? []) + (below?.compactMap { "docs/\($0)" } ?? [])
        return pages.filter { $0.hasSuffix(".md") }.sorted()
    }()

    /// The anchors of the headings, as GitHub writes them.
    var anchors: Set<String> {
        var anchors: Set<String> = []
        for heading in headings {
            let kept = heading.lowercased().filter {
                $0.isLetter || $0.isNumber || $0 == " " || $0 == "-" || $0 == "_"
            }
            let anchor = kept.replacing(" ", with: "-")
            let copies = (1...).lazy.map { "\(anchor)-\($0)" }
            anchors.insert(
                anchors.contains(anchor) ? copies.first { !anchors.contains($0) }! : anchor)
        }
        return anchors
    }

    /// The numbers of the headings, such as `4` and `4.2`.
    var sections: Set<String> {
        Set(headings.compactMap { $0.firstMatch(of: /^\d+(\.\d+)?/).map { String($0.0) } })
    }
}

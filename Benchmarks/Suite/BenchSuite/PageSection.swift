import LoadGenerator

/// A part of a Markdown page that a command writes, between two comments:
///
///     <!-- begin: suite -->
///     …
///     <!-- end: suite -->
enum PageSection {
    /// Replaces the section `name` of the file at `path`. Throws `.badResults` if it has none.
    static func fill(_ name: String, of path: String, with text: String) throws(BenchError) {
        let page = FileText.read(path) ?? ""
        guard let filled = filled(name, of: page, with: text) else {
            throw BenchError(
                .badResults(file: path, reason: "it has no section \(name)"),
                advice: "Put <!-- begin: \(name) --> and <!-- end: \(name) --> around it.")
        }
        try FileText.write(filled, to: path)
    }

    static func filled(_ name: String, of page: String, with text: String) -> String? {
        let begin = "<!-- begin: \(name) -->"
        let end = "<!-- end: \(name) -->"
        guard let start = page.firstRange(of: begin), let stop = page.firstRange(of: end),
            start.upperBound <= stop.lowerBound
        else { return nil }
        return "\(page[..<start.upperBound])\n\(text)\n\(page[stop.lowerBound...])"
    }
}

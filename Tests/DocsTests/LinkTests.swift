import Foundation
import ProcessSupport
import Testing

/// Checks the links of the manual.
@Suite struct LinkTests {
    /// The anchors of each page of the manual. Hundreds of links lead to the same few pages.
    private static let anchors = MarkdownPage.paths.reduce(into: [String: Set<String>]()) {
        $0[$1] = try? MarkdownPage($1).anchors
    }

    @Test(arguments: MarkdownPage.paths)
    func linksResolve(_ path: String) throws {
        let page = try MarkdownPage(path)
        let folder = (path as NSString).deletingLastPathComponent
        for (line, target) in page.links where !target.contains("://") {
            let parts = target.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
            let name = String(parts[0])
            let file = name.isEmpty ? path : resolve(name, in: folder)
            let url = ProcessSupport.packageFolder.appendingPathComponent(file)
            guard FileManager.default.fileExists(atPath: url.path) else {
                Issue.record("\(path):\(line): there is no \(file)")
                continue
            }
            guard parts.count == 2 else { continue }
            let anchors = try Self.anchors[file] ?? MarkdownPage(file).anchors
            #expect(
                anchors.contains(String(parts[1])), "\(path):\(line): no heading for \(target)")
        }
    }

    @Test func thereAreLinks() throws {
        #expect(try MarkdownPage("README.md").links.count > 10)
        #expect(MarkdownPage.paths.contains("docs/reference/disk-format.md"))
    }

    private func resolve(_ name: String, in folder: String) -> String {
        var parts = folder.split(separator: "/").map(String.init)
        for part in name.split(separator: "/") {
            if part == ".." { parts.removeLast() } else { parts.append(String(part)) }
        }
        return parts.joined(separator: "/")
    }
}

import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Each script explains itself with `--help`, and does nothing else then.
@Suite struct ScriptHelpTests {
    private static let folder = ProcessSupport.packageFolder.appendingPathComponent("Scripts")

    private static let scripts: [String] = {
        let names = try? FileManager.default.contentsOfDirectory(atPath: folder.path)
        return (names ?? []).sorted().filter { name in
            var isDirectory: ObjCBool = false
            let path = folder.appendingPathComponent(name).path
            return FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory)
                && !isDirectory.boolValue && FileManager.default.isExecutableFile(atPath: path)
        }
    }()

    @Test func thereAreScripts() { #expect(Self.scripts.contains("test")) }

    @Test(arguments: scripts, [["--help"], ["-h"]])
    func helpBuildsNothing(_ script: String, _ words: [String]) throws {
        var help = Invocation([Self.folder.appendingPathComponent(script).path] + words)
        // A PATH without Swift, so that a build would fail.
        help.environment["PATH"] = "/usr/bin:/bin"
        let text = try help.output()
        let source = try String(
            contentsOf: Self.folder.appendingPathComponent(script), encoding: .utf8)
        let first = try #require(source.split(separator: "\n").dropFirst().first)
        #expect(text.hasPrefix(first.dropFirst(2)), "\(text)")
    }
}

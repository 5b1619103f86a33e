import Foundation
import ProcessSupport
import TestSupport
import Testing

/// The image takes flags, and the commands that are written for etcd's image.
@Suite struct ImageTests {
    /// Runs the Dockerfile's entry point, with the image's command names on the path.
    private func run(_ command: [String]) throws -> String {
        let file = ProcessSupport.packageFolder.appending(path: "Packaging/Dockerfile")
        let text = try String(contentsOf: file, encoding: .utf8).replacing("\\\n", with: "")
        let list = try #require(text.firstMatch(of: /ENTRYPOINT (.*)/)).1
        let entry = try JSONDecoder().decode([String].self, from: Data(list.utf8))
        let folder = try TemporaryDirectory()
        for name in ["kvd", "etcd"] {
            try FileManager.default.createSymbolicLink(
                atPath: folder.path(name),
                withDestinationPath: ProcessSupport.executable("kvd").path
            )
        }
        defer { withExtendedLifetime(folder) {} }
        return try Invocation(entry + command, environment: ["PATH": "\(folder.url.path):/bin"])
            .output()
    }

    @Test(arguments: [["--version"], ["etcd", "-version"], ["sh", "-c", "etcd --version"]])
    func aCommandReachesTheServer(_ command: [String]) throws {
        #expect(try run(command).contains("kvd Version"))
    }

    @Test(arguments: ["etcd", "/usr/local/bin/etcd"])
    func theServerSkipsEtcdsNameBeforeItsFlags(_ name: String) throws {
        #expect(try run(["kvd", name, "--version"]).contains("kvd Version"))
    }
}

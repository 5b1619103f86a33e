import Foundation
import ProcessSupport
import TestSupport
import Testing

/// The commands of `docs/kvctl.md` run as printed, one after the other, and print what is shown
/// there.
@Suite(.serialized) struct PageTests {
    private struct Step {
        var command: String
        var output: String?
    }

    /// `sh` blocks have one command per line. In `console` blocks, commands follow `$ `.
    private func steps(_ page: String) -> [Step] {
        var (steps, kind, isSkipped) = ([Step](), "", false)
        for line in page.split(separator: "\n", omittingEmptySubsequences: false) {
            if line.hasPrefix("<!-- skip") { isSkipped = true }
            if line.hasPrefix("```") {
                if !kind.isEmpty { isSkipped = false }
                kind = kind.isEmpty ? String(line.dropFirst(3)) + " " : ""
            } else if isSkipped || kind.isEmpty {
                continue
            } else if kind == "console ", !line.hasPrefix("$ ") {
                steps[steps.count - 1].output = (steps[steps.count - 1].output ?? "") + line + "\n"
            } else {
                steps.append(Step(command: String(line.dropFirst(kind == "console " ? 2 : 0))))
            }
        }
        return steps
    }

    /// Numbers, ids and column widths may differ, and `…` matches anything.
    private func pattern(_ text: String) -> String {
        text.replacing(/\b[0-9a-f]{12,16}\b/, with: "ID").replacing(/[0-9]+/, with: "0")
            .replacing(#/ +/#, with: " ").trimmingCharacters(in: .whitespacesAndNewlines)
    }

    @Test func commandsRun() throws {
        let page = try String(
            contentsOf: ProcessSupport.packageFolder.appendingPathComponent("docs/kvctl.md"),
            encoding: .utf8)
        let (own, other) = (
            try KvdCluster(size: 1, extra: KvctlSession.calm),
            try KvdCluster(size: 1)
        )
        for cluster in [own, other] {
            try cluster.started()
        }
        let kvctl = try KvctlSession(own)
        _ = try other.client(0).request("PUT", "/v2/keys/shop/cart", form: "value=1")
        // The page begins with an empty store, at index 3.
        let index = try own.client(0).request("GET", "/v2/keys/")["x-etcd-index"]
        let offset = (index.flatMap { Int($0) } ?? 3) - 3
        let steps = steps(page)
        #expect(steps.count > 20)
        for step in steps {
            let command = step.command.replacing("--after 5", with: "--after \(5 + offset)")
                .replacing("--to 5", with: "--to \(5 + offset)")
                .replacing(
                    "http://127.0.0.1:12379", with: "http://127.0.0.1:\(other.clientPorts[0])")
            let result = try kvctl.run("export EDITOR=true; \(command)")
            #expect(result.status == 0, "\(step.command)\n\(result.output)\(result.errors)")
            guard let shown = step.output else { continue }
            let (expected, printed) = (
                pattern(shown.replacing("default", with: "m1")), pattern(result.output)
            )
            let isSame =
                expected.hasSuffix("…")
                ? printed.hasPrefix(expected.dropLast()) : printed == expected
            #expect(isSame, "\(step.command) prints\n\(result.output)")
        }
    }
}

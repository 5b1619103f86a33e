import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

private let withoutProc = [
    "unshare", "--map-root-user", "--mount", "sh", "-c",
    #"mount -t tmpfs none /proc && exec "$@""#, "sh",
]

/// The programs read their flags in a sandbox that has no `/proc`.
@Suite(
    .enabled(if: Invocation(withoutProc + ["true"]).succeeds()),
    .disabled(if: isSanitized, "a sanitizer needs /proc"))
struct SandboxTests {
    /// `ETCD_CHECK` keeps a kvd that misses its flags from serving.
    @Test(arguments: [
        ("kvd", "--version", "kvd Version"), ("kvctl", "manual", ".TH"),
        ("kvd-dump", "store --help", "USAGE: kvd-dump store"),
    ])
    func flagsCount(_ program: String, _ flags: String, _ text: String) throws {
        let path = ProcessSupport.executable(program).path
        let words = ["env", "ETCD_CHECK=true", path] + flags.split(separator: " ").map(String.init)
        let outcome = try Invocation(withoutProc + words).run()
        #expect(outcome.status == 0 && outcome.output.contains(text), "\(outcome.output)")
    }
}

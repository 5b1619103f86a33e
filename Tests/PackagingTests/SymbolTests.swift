import Foundation
import ProcessSupport
import TestSupport
import Testing

/// `Packaging/check-symbols`, with small C programs.
@Suite struct SymbolTests {
    private static let root = ProcessSupport.packageFolder.path
    private static let wait = "_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE"

    /// Checks a program that calls the functions.
    private func check(_ functions: [String], linking: [String]) throws -> Invocation.Outcome {
        let folder = try TemporaryDirectory()
        defer { withExtendedLifetime(folder) {} }
        let (source, program) = (folder.path("main.c"), folder.path("program"))
        let calls = functions.map { "void \($0)(void); \($0)();" }.joined()
        try "int main(void) { \(calls) }".write(toFile: source, atomically: false, encoding: .utf8)
        _ = try Invocation(["clang", "-fno-builtin", source, "-o", program] + linking).output()
        return try Invocation(["\(Self.root)/Packaging/check-symbols", program]).run()
    }

    @Test(arguments: [
        ("hypotf", "-lm", "GLIBC_2.35: hypotf"), (wait, "-lstdc++", "GLIBCXX_3.4.30"),
        ("crypt_rn", "-lcrypt", "libcrypt.so.1"),
        ("nghttp2_option_set_stream_reset_rate_limit", "-lnghttp2", "need libnghttp2-14"),
    ])
    func refusesWhatOlderSystemsLack(function: String, library: String, reason: String) throws {
        let outcome = try check([function], linking: [library])
        #expect(outcome.status == 1 && outcome.output.contains(reason), "\(outcome.output)")
    }

    @Test func ownDefinitionsReplaceTheNewSymbols() throws {
        let outcome = try check(
            ["hypot", "hypotf", Self.wait],
            linking: ["\(Self.root)/Sources/Base/COlderSystems/symbols.c", "-lm", "-lstdc++"])
        #expect(outcome.status == 0, "\(outcome.output)")
        #expect(outcome.output.contains("libc6 (>= 2.34)"))
    }

    @Test(arguments: ["kvd", "kvctl", "kvd-dump"])
    func theProgramsImportNoneOfThem(program: String) throws {
        let names = try Invocation(["nm", "-Du", ProcessSupport.executable(program).path]).output()
        for name in ["GLIBC_2.35", "GLIBCXX_3.4.30", "XCRYPT", "stream_reset_rate_limit"] {
            #expect(names.split(separator: "\n").filter { $0.contains(name) } == [])
        }
    }
}

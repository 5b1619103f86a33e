import Foundation
import Fuzzing
import ProcessSupport
import StorageIO
import TestSupport
import Testing

/// Every parser keeps its invariants for the whole corpus, its prefixes and some mutations, with a
/// fixed and a random seed. `Scripts/fuzz` runs more.
@Suite struct FuzzingTests {
    private static let targets = FuzzTarget.all.map(\.name)
    /// `KVD_FUZZ_SEED` replaces the random seed, so that a run can be repeated.
    private static let secondSeed =
        ProcessInfo.processInfo.environment["KVD_FUZZ_SEED"].flatMap { UInt64($0) }
        ?? UInt64.random(in: 2...UInt64(UInt32.max))

    @Test(arguments: targets)
    func survivesCorpus(_ target: String) throws {
        let corpus = try FuzzCorpus.read("\(FuzzProgram.corpus)/\(target)")
        #expect(!corpus.isEmpty, "the target has no seeds")
        let outcome = try FuzzProgram.run(["--target", target])
        #expect(outcome.status == 0, "\(outcome.text)")
    }

    @Test(arguments: targets, [UInt64(1), secondSeed])
    func survivesMutations(_ target: String, _ seed: UInt64) throws {
        let outcome = try FuzzProgram.run(
            ["--target", target, "--seed", "\(seed)", "--runs", "\(runs(target))", "--blind"])
        #expect(outcome.status == 0, "\(outcome.text)")
    }

    /// `KVD_FUZZ_RUNS` sets their number. Settings get fewer, as each takes 50 ms in a debug build.
    private func runs(_ target: String) -> Int {
        let count = ProcessInfo.processInfo.environment["KVD_FUZZ_RUNS"].flatMap { Int($0) } ?? 1000
        return ["command-line", "config-file"].contains(target) ? count / 20 : count
    }

    @Test func everyCorpusFolderHasTarget() throws {
        let folders = try PosixStorage().list(FuzzProgram.corpus).filter { $0 != "README.md" }
        #expect(folders == Self.targets.sorted())
    }

    /// Violated invariants are detected and reported, and the input is saved for a replay.
    @Test(arguments: [
        ("planted-trap", "ended by signal"), ("planted-overrun", "ended by signal"),
        ("planted-greed", "bytes of memory"), ("planted-lie", "planted"),
    ])
    func detectsViolatedInvariants(_ target: String, _ word: String) throws {
        let folder = try TemporaryDirectory()
        let words = ["--target", target, "--keep", folder.path]
        let found = try FuzzProgram.run(words + ["--runs", "20000", "--seed", "3", "--blind"])
        #expect(found.status == 1)
        #expect(found.text.contains(word), "\(found.text)")
        let kept = try PosixStorage().list(folder.path).filter { $0.hasSuffix(".crash") }
        let crash = try #require(kept.first, "\(found.text)")
        let again = try FuzzProgram.run(words + ["--replay", "\(folder.path)/\(crash)"])
        #expect(again.status == 1 && again.text.contains(word), "\(again.text)")
    }

    @Test func seedDeterminesInputs() throws {
        let target = try #require(FuzzTarget.named("log"))
        let samples = try FuzzCorpus.read("\(FuzzProgram.corpus)/log").map(\.bytes)
        func inputs(_ seed: UInt64) -> [[UInt8]] {
            var mutator = FuzzMutator(target, samples: samples, seed: seed)
            return (0..<200).map { _ in mutator.next() }
        }
        #expect(inputs(7) == inputs(7))
        #expect(inputs(7) != inputs(8))
        #expect(inputs(7).allSatisfy { $0.count <= target.inputBytesMax })
    }

    /// Without correct checksums the parser would refuse nearly all mutations early.
    @Test(arguments: ["log", "segments", "archive", "marks", "snapshot-file", "etcd-snapshot"])
    func correctsChecksums(_ name: String) throws {
        let target = try #require(FuzzTarget.named(name))
        let repair = try #require(target.repair)
        for input in try FuzzCorpus.read("\(FuzzProgram.corpus)/\(name)") {
            func isAccepted(_ bytes: [UInt8]) throws -> Bool {
                try bytes.withUnsafeBytes { try target.check($0) }
            }
            var repaired = input.bytes
            repair(&repaired)
            #expect(try isAccepted(input.bytes) == isAccepted(repaired), "\(input.name)")
        }
    }
}

/// Runs this build's `kvd-fuzz`.
private enum FuzzProgram {
    static let corpus = Fixture.root.appending(path: "fuzz").path(percentEncoded: false)

    static func run(_ words: [String]) throws -> (status: Int32, text: String) {
        let folder = try TemporaryDirectory()
        let keep = words.contains("--keep") ? [] : ["--keep", folder.path]
        var fuzzer = Invocation(built: "kvd-fuzz", ["--corpus", corpus] + keep + words)
        // The saved input is more useful than a long backtrace.
        fuzzer.environment["SWIFT_BACKTRACE"] = "enable=no"
        if words.contains(where: { $0.hasPrefix("planted") }) {
            // A sanitizer would report the intended fault.
            for name in ["ASAN_OPTIONS", "TSAN_OPTIONS"] {
                fuzzer.environment[name, default: ""] += ":handle_segv=0"
            }
        }
        let outcome = try withExtendedLifetime(folder) { try fuzzer.run() }
        return (outcome.status, outcome.output)
    }
}

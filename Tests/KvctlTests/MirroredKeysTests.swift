import ClientSupport
import KVClient
import ProcessSupport
import TestSupport
import Testing

@testable import KvctlCommands

@Suite struct MirroredKeysTests {
    @Test func theKeysBelowARemovedDirectoryAreForgotten() {
        let mirrored = MirroredKeys()
        mirrored.record("/jobs/1x", exists: true)
        for number in 0..<5000 {
            mirrored.record(ByteString("/jobs/\(number)/a/b"), exists: true)
            mirrored.forget(below: ByteString("/jobs/\(number)"))
        }
        #expect(mirrored.heldCount < 1100 && mirrored.contains("/jobs/1x"))
        #expect(!mirrored.contains("/jobs/4999/a/b"))
        mirrored.record("/jobs/4999/a/b", exists: true)
        #expect(mirrored.contains("/jobs/4999/a/b"))
    }

    @Test func aFollowedRemovalForgetsTheKeysBelowIt() async throws {
        let clusters = try (0..<2).map { _ in try KvdCluster(size: 1).started() }
        let ends = try clusters.map {
            try KVClient.patient(endpoints: ["http://127.0.0.1:\($0.clientPorts[0])"])
        }
        let pass = try await TreePass(
            .following, source: ends[0], target: KeysTarget(ends[1]), scope: MirrorScope("/"),
            skipped: SkippedKeys(), emptied: EmptiedScopes([]), late: LateWrites())
        for key in ["/d/k", "/dx"] { try await ends[0].set(key, to: "1") }
        _ = try await ends[0].deleteDirectory("/d", recursive: true)
        // A directory's removal has a batch of its own, so this key is recorded after it.
        try await ends[0].set("/last", to: "1")
        let mirrored = MirroredKeys()
        let following = Task { try await pass.follow(recordingIn: mirrored) }
        defer { following.cancel() }
        try await Poll.until("the last change") { mirrored.contains("/last") }
        #expect(!mirrored.contains("/d/k") && mirrored.contains("/dx"))
        withExtendedLifetime(clusters) {}
    }
}

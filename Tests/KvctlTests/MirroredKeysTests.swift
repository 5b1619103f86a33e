import KVClient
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
}

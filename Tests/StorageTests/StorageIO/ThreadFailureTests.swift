import Glibc
import Platform
import StorageIO
import Testing

@Suite struct ThreadFailureTests {
    @Test func saysWhatToDoAndEndsTheProcess() async throws {
        let result = await #expect(
            processExitsWith: .exitCode(1), observing: [\.standardErrorContent]
        ) {
            ThreadFailure.end("kvd-wal", code: EAGAIN)
        }
        let text = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self)
        #expect(text.contains("cannot start thread kvd-wal: Resource temporarily unavailable."))
        #expect(text.hasSuffix("or ulimit -u\n"))
    }
}

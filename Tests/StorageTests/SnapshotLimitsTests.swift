import Glibc
import StorageIO
import TestTraits
import Testing

@testable import Storage

@Suite struct SnapshotLimitsTests {
    @Test func refusesTooManyMembers() throws {
        let fixture = try SnapshotFixture()
        let header = SnapshotFixture.header(voters: SnapshotFormat.membersMax + 1)
        let error = #expect(throws: SnapshotError.self) { try fixture.write([1], header) }
        #expect(error?.description.contains("the cluster has 4097 members") == true)
        #expect(error?.isDamage == false)
    }

    /// liblz4 allocates most of its memory when a frame begins.
    @Test(.disabled(if: isSanitized, "a sanitizer needs memory"))
    func reportsAFailedAllocation() async {
        await #expect(processExitsWith: .success) {
            let header = SnapshotFixture.header()
            let bytes = try SnapshotFixture.bytes(SnapshotFixture.state(1000))
            let frame = Array(bytes[header.encoded.count...])
            let encoder = SnapshotEncoder(header)
            let decompressor = try LZ4Decompressor()
            Self.useUpMemory()
            encoder.start { _ in }
            encoder.finish { _ in }
            precondition(encoder.failure?.code == ENOMEM)
            do {
                _ = try frame.withUnsafeBytes { try decompressor.decompress($0) }
                preconditionFailure("decompressed without memory")
            } catch {
                precondition(error as? LZ4Error == .outOfMemory)
            }
        }
    }

    /// Leaves only small pieces of memory.
    private static func useUpMemory() {
        var limit = rlimit(rlim_cur: 0, rlim_max: .max)
        setrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &limit)
        for size in [1 << 20, 1 << 17, 1 << 15] { while malloc(size) != nil {} }
    }
}

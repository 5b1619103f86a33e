import EtcdFiles
import Foundation
import StorageIO
import TestSupport
import Testing

/// Reads the databases of real etcd servers.
@Suite struct EtcdDatabaseTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    /// - Parameter change: changes the database's bytes first.
    private func read(_ name: String, _ change: (inout Data) -> Void = { _ in }) throws
        -> EtcdDatabase
    {
        try Fixture.unpack(name, into: directory)
        let path = "\(directory.path)/\(name)/member/snap/db"
        var bytes = try Data(contentsOf: URL(filePath: path))
        change(&bytes)
        try bytes.write(to: URL(filePath: path))
        return try EtcdDatabase(path, storage: PosixStorage())
    }

    @Test func findsALiveKeyBehindDeletedOnes() throws {
        let store = try read("v3.4.23-v3-auth")
        #expect(store.newestKey == Array("/service/db/leader".utf8))
        #expect(store.isAuthEnabled && store.hasMembers)
    }

    @Test(arguments: ["v3.4.23-v3-unused", "v3.4.23-auth"])
    func deletedKeysAndV2DataAreNoV3Keys(_ name: String) throws {
        let store = try read(name)
        #expect(store.newestKey == nil && !store.isAuthEnabled)
        #expect(store.hasV3Data == (name == "v3.4.23-v3-unused"), "its revision has grown")
    }

    @Test(arguments: [40, 4096 + 40]) func oneIntactMetaPageIsEnough(_ offset: Int) throws {
        #expect(try read("v3.4.23-v3-auth") { $0[offset] ^= 1 }.newestKey != nil)
    }

    @Test(arguments: [50, 8192]) func aCutFileIsAnError(_ size: Int) throws {
        #expect(throws: EtcdDatabaseError.self) {
            try read("v3.4.23-v3-auth") { $0 = $0.prefix(size) }
        }
    }
}

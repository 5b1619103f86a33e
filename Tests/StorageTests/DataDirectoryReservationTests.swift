import Glibc
import RaftModel
@testable import Storage
import StorageIO
import Testing

/// A data dir that another server uses must not change.
@Suite struct DataDirectoryReservationTests {
    private static let segment = "/m/member/wal/0000000000000001-0000000000000005.wal"

    /// The files of an etcd 3.x, or of a kvd.
    private func dataDirectory(hasLockFile: Bool) -> SimulatedStorage {
        let storage = SimulatedStorage(seed: 1)
        storage.replaceContents(
            of: "/m/member/wal/0000000000000000-0000000000000000.wal", with: [1, 2])
        storage.replaceContents(of: Self.segment, with: [3])
        storage.replaceContents(of: "/m/member/wal/0.tmp", with: [4])
        storage.replaceContents(of: "/m/member/snap/db", with: [5])
        if hasLockFile { storage.replaceContents(of: "/m/member/LOCK", with: Array("77\n".utf8)) }
        return storage
    }

    private func contents(_ storage: SimulatedStorage) throws -> [String: [UInt8]] {
        var contents: [String: [UInt8]] = [:]
        var directories = ["/m"]
        while let directory = directories.popLast() {
            for name in try storage.list(directory) {
                let path = "\(directory)/\(name)"
                if try storage.kind(of: path) == .directory {
                    directories.append(path)
                    contents[path] = []
                } else {
                    contents[path] = storage.contents(of: path)
                }
            }
        }
        return contents
    }

    /// Each server holds one of these locks. etcd 2.x and 3.x hold that of the newest segment.
    @Test(arguments: ["/m/member/LOCK", "/m/member/snap/db", Self.segment])
    func changesNothingWhileAnotherServerRuns(_ path: String) throws {
        let storage = dataDirectory(hasLockFile: path.hasSuffix("LOCK"))
        let holder = try storage.open(path, for: .updating)
        try holder.lockExclusively()
        let before = try contents(storage)
        storage.trace = []
        let error = #expect(throws: DataDirectoryError.self) {
            try DataDirectory.open("/m", storage: storage)
        }
        let operations = Set((storage.trace ?? []).map(\.operation))
        guard case .inUse = error?.code else {
            Issue.record("not refused: \(error as Any)")
            return
        }
        #expect(operations.isSubset(of: [.inspect, .list, .open, .lock, .read]))
        #expect(try contents(storage) == before)
        withExtendedLifetime(holder) {}
    }

    /// The server binds its ports between reservation and opening.
    @Test func changesNothingBeforeOpening() throws {
        let storage = dataDirectory(hasLockFile: true)
        let before = try contents(storage)
        let reservation = try DataDirectoryReservation("/m", storage: storage)
        #expect(try contents(storage) == before)
        #expect(throws: DataDirectoryError.self) {
            try DataDirectoryReservation("/m", storage: storage)
        }
        let directory = try reservation.open()
        #expect(storage.contents(of: "/m/member/LOCK") == Array("4242\n".utf8))
        withExtendedLifetime(directory) {}
    }

    /// Another server creates a log after the reservation.
    @Test func findsALogThatAppearedLater() throws {
        let storage = SimulatedStorage(seed: 1)
        let reservation = try DataDirectoryReservation("/m", storage: storage)
        storage.replaceContents(of: Self.segment, with: [3])
        let holder = try storage.open(Self.segment, for: .updating)
        try holder.lockExclusively()
        let error = #expect(throws: DataDirectoryError.self) { try reservation.open() }
        #expect(error?.code == .inUse(processID: nil))
        withExtendedLifetime(holder) {}
    }

    /// The log is locked from the reservation until it is closed. Its segments can be recycled.
    @Test func passesTheLogsLockOn() throws {
        let storage = SimulatedStorage(seed: 1)
        var options = WALOptions()
        options.segmentBytes = 8192
        do {
            let directory = try DataDirectory.open("/m", storage: storage)
            try WAL.create(
                in: directory.walPath, storage: storage, metadata: LogFixture.ids, options: options
            ).close()
        }
        let reservation = try DataDirectoryReservation("/m", storage: storage)
        let directory = try reservation.open()
        #expect(throws: WALError.self) { try LogFixture.recover(directory.walPath, storage) }
        // The log does not know this snapshot. The next attempt still has the lock.
        #expect(throws: WALError.self) {
            try WAL.verify(in: directory, from: WALSnapshotRecord(index: 9, term: 1))
        }
        #expect(throws: WALError.self) { try LogFixture.recover(directory.walPath, storage) }
        let (wal, _) = try WAL.open(
            WAL.verify(in: directory, from: .none), in: directory, options: options)
        #expect(throws: WALError.self) { try LogFixture.recover(directory.walPath, storage) }
        for index in 1...40 as ClosedRange<UInt64> {
            try wal.append(
                hardState: nil, entries: LogFixture.entries(index...index, term: 1, bytes: 1000))
            try wal.sync()
            wal.release(through: index)
            if let release = wal.nextRelease() { wal.released(release.run()) }
        }
        #expect(wal.segment.sequence > 3)
        withExtendedLifetime((reservation, directory)) {}
    }

    /// A server that is stopping may still write. Its last writes are not a torn tail.
    @Test func locksTheLogBeforeReadingIt() throws {
        let fixture = try LogFixture()
        try fixture.create().close()
        fixture.storage.trace = []
        _ = try fixture.recover()
        let calls = (fixture.storage.trace ?? []).filter { $0.path.hasSuffix(".wal") }
        let lock = try #require(calls.firstIndex { $0.operation == .lock })
        let read = try #require(calls.firstIndex { $0.operation == .read })
        #expect(lock < read)
    }
}

extension LogFixture {
    /// Opens the log like another server.
    static func recover(_ path: String, _ storage: SimulatedStorage) throws {
        _ = try WAL.recover(in: path, storage: storage)
    }
}

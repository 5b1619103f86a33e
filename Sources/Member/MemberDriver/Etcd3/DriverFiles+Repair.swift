import EtcdFiles
import MemberEngine
import Platform
import StateMachine
import StateRecovery
import Storage
import StorageIO

extension DriverFiles {
    /// The volume must have room for so many states, or the evidence is only the note.
    private static var evidenceRoomFactor: Int { 10 }

    /// Replaces the folder `member/difference`, and returns its path. kvd never reads it.
    func keepEvidence(_ text: String, _ image: StateImage, createdAt: Int64) throws -> String {
        let (path, storage) = ("\(directory.memberPath)/difference", directory.storage)
        try storage.createDirectories(path)
        for name in try storage.list(path) { try storage.remove("\(path)/\(name)") }
        try storage.replaceText(at: "\(path)/note", with: text + "\n")
        let neededBytes = image.encodedBytesEstimate * Self.evidenceRoomFactor
        if storage.freeBytes(in: path) ?? .max >= neededBytes {
            _ = try saveAtOnce(
                image, in: SnapshotDirectory(path, storage: storage), createdAt: createdAt)
        }
        return path
    }

    /// Saves the repaired state as a snapshot, and removes the database's file.
    func saveRepair(
        _ state: FetchedState, _ database: IncomingDatabase<Disk>, _ options: StateOptions,
        createdAt: Int64, within memory: MemoryCeiling
    ) throws -> ReceivedSnapshot {
        let image = try MainHeap.run(named: "kvd-build") {
            defer { database.abandon() }
            do {
                let image = try state.image(
                    with: contents(of: database, within: memory), options, within: memory)
                try memory.requireBriefly(image.v3.savingBytes)
                return image
            } catch EtcdDatabaseError.memoryShortage, is MemoryShortage {
                throw oversized(jsonBytes: 0, database)
            }
        }
        return try saveAtOnce(image, in: snapshots, createdAt: createdAt)
    }
}

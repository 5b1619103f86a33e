import Glibc
import Platform
package import Storage
package import StorageIO

/// Why a member cannot start from its data dir. The description says what to do.
package struct RecoveryError: Error, CustomStringConvertible {
    /// The package in etcd's log lines: `etcdmain`, `etcdserver` or `wal`.
    package let label: String
    package let description: String
    /// The disk operation that failed, or nil.
    package let storage: StorageError?
    /// Whether `--rejoin` can replace the log.
    let isDamage: Bool
    /// The characters at the end of the description that recommend `--rejoin`.
    private(set) var adviceLength = 0
    /// Whether the data exceed `Recovery.Options.memory`. `MemoryNeed` tells by how much.
    package private(set) var isMemoryShortage = false
    /// Whether only a part of a restore was copied into the dir.
    package private(set) var isPartialRestore = false

    /// Whether a disk operation failed that could succeed the next time.
    package var mayPass: Bool { !isDamage && storage?.isMissing == false }

    static var memoryShortage: RecoveryError {
        var error = RecoveryError("etcdmain", "\(MemoryShortage())")
        error.isMemoryShortage = true
        return error
    }

    package init(
        _ label: String, _ description: String, storage: StorageError? = nil, isDamage: Bool = false
    ) {
        (self.label, self.description, self.storage) = (label, description, storage)
        self.isDamage = isDamage
    }

    package init(_ error: WALError) {
        // Segments of another member do not belong here, but they are not damaged.
        let isForeign = if case .conflictingMetadata = error.code { true } else { false }
        self.init(
            "etcdserver", "\(error)", storage: error.storage,
            isDamage: error.isDamage && !isForeign)
        if storage == nil { adviceLength = error.advice.count + 1 }
    }

    package init(_ error: DataDirectoryError) {
        if case .storage(let cause) = error.code {
            self.init("etcdmain", "\(error)", storage: cause)
        } else {
            self.init("etcdmain", "\(error)")
        }
    }

    init(_ error: SnapshotLoadError) {
        switch error {
        case .memoryShortage: self = .memoryShortage
        case .unreadable(let text, let cause): self.init("etcdserver", text, storage: cause)
        case .damaged(let text), .changing(let text): self.init("etcdserver", text)
        }
    }

    init(restored path: String, besideOldLogOf directory: DataDirectory<some FileStorage>) {
        self.init(
            partialRestore: """
                \(path) is from a restore, but the log in \(directory.walPath) is not. Replace \
                that log by the restored wal, too. To keep that log, move the snapshot away
                """)
    }

    init(partialRestore description: String) {
        self.init("etcdserver", description)
        isPartialRestore = true
    }

    static func log<Result>(
        within memory: MemoryCeiling = .unlimited, _ body: () throws(WALError) -> Result
    ) throws(RecoveryError) -> Result {
        do throws(WALError) { return try body() } catch {
            if error.isShortage(of: memory) { throw .memoryShortage }
            throw RecoveryError(error)
        }
    }

    package static func disk<Result: ~Copyable>(
        _ body: () throws(StorageError) -> Result
    ) throws(RecoveryError) -> Result {
        do throws(StorageError) { return try body() } catch {
            throw RecoveryError("etcdmain", "\(error)", storage: error)
        }
    }
}

extension WALError {
    /// Whether a record was too large for the room below `memory`.
    func isShortage(of memory: MemoryCeiling) -> Bool {
        memory.isLimited && storage?.code == ENOMEM
    }
}

import MemberEngine
import Logging
import MemberDriver
import Platform
import Storage

/// Handles events of the log's writer.
extension RunningMember {
    func take(_ event: Storage.LogEvent) {
        let wal = Logger(label: "wal")
        switch event {
        case .slowSync(let duration, let bytes):
            wal.warning(
                """
                sync of \(bytes) bytes of the log took \(duration.inMilliseconds) ms: the disk is \
                too slow for its load, and every write waits for it
                """)
        case .segmentRemoved(let name): wal.info("purged file \(name) successfully")
        case .segmentRecycled(let name): wal.debug("segment \(name) will be reused")
        // These are for programs that use the library.
        case .segmentArchived, .archiveFailed: break
        case .segmentNotPrepared(let error):
            wal.error(
                """
                cannot preallocate a log segment: \(error) Retrying every second; if it still \
                fails when the current segment is full, this member stops
                """)
        case .outOfSpace(let error):
            engine.configuration.serverLog.error("\(error)")
            driver.diskBecame(full: true)
        case .spaceIsBack: driver.diskBecame(full: false)
        }
    }
}

import Cluster
import Logging
import MemberDriver
import MemberEngine
import StateMachine
import Storage
import StorageIO

/// Creates the `DatabasePlaceholder` as soon as the member stands in for etcd 3.
struct PlaceholderKeeper {
    private static let retryInterval = Duration.seconds(10)

    /// nil once the file exists.
    private var nextAttempt: ContinuousClock.Instant? = .now
    private var hasWarned = false
    private var hasSeenV3 = false

    /// To be called at each tick. Blocks for two syncs, once in the life of a data dir.
    mutating func update(_ driver: MemberDriver<ServerIO>, _ directory: DataDirectory<PosixStorage>)
    {
        let (mode, state) = (driver.engine.configuration.mode, driver.engine.state)
        if state.usesV3, !hasSeenV3 {
            hasSeenV3 = true
            // An older cluster may go back to kvd 0.1 or 0.2. Beside this file those skip v3
            // entries, but they refuse a snapshot with v3.
            if !mode.record.hasV3 { driver.replaceSnapshot() }
        }
        guard let due = nextAttempt, state.usesV3 || mode.replacesEtcd3, !driver.isTakingOver,
            due <= .now
        else { return }
        do throws(StorageError) {
            // The member's own storage would keep the engine waiting for a descriptor.
            try DatabasePlaceholder.create(
                in: .unlocked(directory.path, storage: PosixStorage(), walPath: directory.walPath))
            nextAttempt = nil
        } catch {
            // A member must run on a full volume, to free it.
            nextAttempt = .now + Self.retryInterval
            guard !exchange(&hasWarned, with: true) else { return }
            Logger(label: "etcdmain").warning(
                "start scripts may treat the data dir as empty until snap/db exists: \(error)")
        }
    }
}

import MemberDriver
import Models
import Storage
import StorageIO

/// A clean stop, as after SIGTERM, and a later start.
extension Host {
    func retire(startingAfter delay: Int64) {
        guard let process, !process.isRetiring else { return }
        process.isRetiring = true
        process.driver.retire { [unowned self] in
            simulator.schedule(.stop(slot, incarnation, startingAfter: delay), after: 0)
        }
    }

    /// Answers all clients, writes the remaining batches and ends the process.
    func stop(startingAfter delay: Int64) throws(Violation) {
        guard let process else { return }
        process.driver.stop(nil)
        do throws(WALError) {
            let batches = process.writing + process.queue
            if !batches.isEmpty { _ = try process.group.commit(batches) }
            try process.wal.close()
        } catch {
            return try failed(error.storage, "\(error)")
        }
        becameDurable(through: .max)
        simulator.coverage.count(.memberStopped)
        end("stopped")
        storage.killProcess()
        isStarting = true
        simulator.schedule(.start(slot), after: delay)
    }
}

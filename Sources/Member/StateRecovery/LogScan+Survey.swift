import Platform
import Storage
import StorageIO

extension LogScan {
    /// Scans the log before a start loads it. Returns nil if it is missing or damaged, which
    /// the load reports. Throws at a read error or the memory limit, because a decision on part of
    /// the log could be wrong.
    ///
    /// - Parameter decodes: whether `visit` decodes entries, which copies them twice.
    @discardableResult
    static func survey(
        _ directory: String, storage: IO, from index: UInt64? = nil, endsAtDamage: Bool = false,
        decodes: Bool = false, within memory: MemoryCeiling, _ visit: (LogRecord) -> Bool
    ) throws(RecoveryError) -> LogScanSummary? {
        var (summary, fits) = (LogScanSummary?.none, true)
        do throws(WALError) {
            summary = try run(
                directory, storage: storage, from: index, endsAtDamage: endsAtDamage, within: memory
            ) { record in
                fits = !decodes || memory.admitsCopy(of: 2 * record.frameBytes)
                return fits && visit(record)
            }
        } catch {
            if error.isShortage(of: memory) { throw .memoryShortage }
            if error.storage?.isMissing == false { throw RecoveryError(error) }
        }
        guard fits else { throw .memoryShortage }
        return summary
    }
}

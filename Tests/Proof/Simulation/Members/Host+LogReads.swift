import MemberDriver
import Models
import Platform
import Storage
import StorageIO

/// A leader's reads of its log for followers. The log goes on being written, released and reused
/// while a read waits.
extension Host {
    func scheduleLogRead(_ read: @escaping MemberProcess.Job) {
        let delay = simulator.diskRandom.around(2 * Simulation.millisecond) * diskSlowFactor
        let job: MemberProcess.Job = { [unowned self] in
            let flips = drawRot()
            // The rot lasts for this read only. `BitRot` covers what a start makes of it.
            for flip in flips { storage.flipBit(flip.bit, ofByte: flip.offset, in: flip.path) }
            let finish = read()
            for flip in flips { storage.flipBit(flip.bit, ofByte: flip.offset, in: flip.path) }
            return finish
        }
        simulator.schedule(.indexJob(slot, incarnation, job), after: delay)
    }

    private func drawRot() -> [(path: String, offset: Int, bit: Int)] {
        guard let process, !simulator.faultsAreOver, !storage.isPoweredOff,
            simulator.diskRandom.chance(percent: simulator.conditions.rottenReadPercent)
        else { return [] }
        let directory = process.files.directory.walPath
        let segments = ((try? storage.list(directory)) ?? []).compactMap { WALSegmentName($0) }
        let path = { (segment: WALSegmentName) in "\(directory)/\(segment)" }
        return segments.suffix(3).compactMap { segment in
            let isOpen = segment == process.wal.segment
            // A flip makes the whole file durable, which would hide a missing sync.
            guard !isOpen || process.wal.durableBytes == process.wal.writtenBytes,
                simulator.diskRandom.coin()
            else { return nil }
            let end = isOpen ? process.wal.writtenBytes : storage.contents(of: path(segment)).count
            return (path(segment), simulator.diskRandom.below(end), simulator.diskRandom.below(8))
        }
    }

    func noteLogRead(_ error: LogCursorError?) {
        switch error {
        case nil: simulator.coverage.count(.logRead)
        case .gone?: simulator.coverage.count(.logReadGone)
        case .tooLong?: simulator.coverage.count(.logReadTooLong)
        case .damaged(let text)?, .shortage(let text)?:
            simulator.coverage.count(.logReadDamaged)
            simulator.trace.note(simulator.now) { "\(id) cannot read its log: \(text)" }
            let hasDiskFaults = simulator.scenario.profile.faults.contains {
                $0.kind == .rot || $0.kind == .diskError
            }
            guard simulator.conditions.rottenReadPercent == 0, !hasDiskFaults else { return }
            simulator.violation = Violation("an intact log can be read", "\(id): \(text)")
        }
    }
}

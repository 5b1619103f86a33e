import Cluster
import MemberEngine
import MemberDriver
import Models
import RaftModel
import Storage
import StorageIO

/// A snapshot file on its way to a follower, with the message that announces it.
struct SnapshotTransfer {
    var from: Int
    var fromIncarnation: UInt32
    var to: Int
    var message: Message
    var file: OpenSnapshot<SimulatedStorage>
    /// Set when the receiver has taken the first half.
    var toIncarnation: UInt32 = 0
    var sink: IncomingSnapshot<SimulatedStorage>?
}

extension Host {
    func send(_ file: OpenSnapshot<SimulatedStorage>, with message: Message) {
        simulator.coverage.count(.snapshotSent)
        guard let to = simulator.slot(of: message.to) else {
            return simulator.schedule(
                .transferred(slot, incarnation, message.to, succeeded: false),
                after: Simulation.second)
        }
        let transfer = SnapshotTransfer(
            from: slot, fromIncarnation: incarnation, to: to, message: message, file: file)
        simulator.schedule(
            .transfer(transfer), after: 2 * simulator.network.delay(simulator.conditions))
    }

    /// Takes the first half of the missing bytes. Returns nil if the member refuses the snapshot.
    func begin(
        _ transfer: SnapshotTransfer
    ) throws(Violation) -> IncomingSnapshot<SimulatedStorage>? {
        guard let process, let metadata = transfer.message.snapshot?.metadata else { return nil }
        guard !process.engine.membership.removed.contains(transfer.message.from) else {
            simulator.tellRemoved(transfer.from)
            return nil
        }
        let claim = simulator.hosts[transfer.from].historyClaim
        guard admits(transfer.message.from, claim) else { return nil }
        let (incoming, identity) = (process.files.incoming, transfer.file.identity)
        guard let offset = incoming.offset(of: identity),
            let sink = try? incoming.take(metadata, identity: identity, offset: offset)
        else {
            if storage.isPoweredOff { try failed(nil, "power failed") }
            return nil
        }
        if offset > 0 { simulator.coverage.count(.snapshotTransferResumed) }
        let half = (transfer.file.sizeBytes - offset) / 2
        return try append(half, of: transfer.file, to: sink) ? sink : nil
    }

    /// Takes the rest and tells Raft. Returns whether the file is complete.
    func finish(_ transfer: SnapshotTransfer) throws(Violation) -> Bool {
        guard let process, let sink = transfer.sink else { return false }
        guard simulator.faultsAreOver || !simulator.diskRandom.chance(percent: 10) else {
            sink.suspend()
            simulator.coverage.count(.snapshotTransferCut)
            return false
        }
        let rest = transfer.file.sizeBytes - sink.receivedBytes
        guard try append(rest, of: transfer.file, to: sink) else { return false }
        do { try sink.finish() } catch {
            try abandon(sink)
            return false
        }
        meet(transfer.message.from, process)
        process.driver.receive([transfer.message])
        return true
    }

    private func append(
        _ count: Int, of file: OpenSnapshot<SimulatedStorage>,
        to sink: IncomingSnapshot<SimulatedStorage>
    ) throws(Violation) -> Bool {
        do {
            try file.bytes(count, at: sink.receivedBytes).withUnsafeBytes { try sink.append($0) }
            return true
        } catch {
            try abandon(sink)
            return false
        }
    }

    /// The disk is full or the file is damaged. The leader will try again.
    private func abandon(_ sink: IncomingSnapshot<SimulatedStorage>) throws(Violation) {
        if storage.isPoweredOff { return try failed(nil, "power failed") }
        sink.abandon()
    }
}

extension Simulator {
    func begin(_ transfer: SnapshotTransfer) throws(Violation) {
        let host = hosts[transfer.to]
        guard host.isRunning, !network.isCut(transfer.from, transfer.to),
            runningHost(transfer.from, transfer.fromIncarnation) != nil,
            let sink = try host.begin(transfer)
        else {
            coverage.count(.snapshotTransferCut)
            return report(transfer, succeeded: false)
        }
        var transfer = transfer
        (transfer.toIncarnation, transfer.sink) = (host.incarnation, sink)
        schedule(.transferEnds(transfer), after: host.snapshotDelay)
    }

    func end(_ transfer: SnapshotTransfer) throws(Violation) {
        // A receiver that ended finds the received part at its next start.
        let host = runningHost(transfer.to, transfer.toIncarnation)
        guard runningHost(transfer.from, transfer.fromIncarnation) != nil else {
            transfer.sink?.suspend()
            return
        }
        report(transfer, succeeded: try host?.finish(transfer) ?? false)
    }

    func report(_ transfer: SnapshotTransfer, succeeded: Bool) {
        schedule(
            .transferred(
                transfer.from, transfer.fromIncarnation, transfer.message.to, succeeded: succeeded),
            after: network.delay(conditions))
    }
}

extension OpenSnapshot {
    func bytes(_ count: Int, at offset: Int) throws -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        let got = try bytes.withUnsafeMutableBytes { try read(into: $0, at: offset) }
        return Array(bytes[..<got])
    }
}

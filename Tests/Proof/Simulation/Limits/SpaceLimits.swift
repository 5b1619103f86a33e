import MemberDriver
import MemberEngine
import Models
import Platform
import RaftModel
import Storage
import StorageIO
import V3Model
import V3Store

/// Clients that overwrite large v3 keys up to the quota, and an operator who deletes and compacts.
/// The members' volumes hold a few times the state, and less than their snapshots would take.
final class SpaceLimits: Workload {
    static let quotaBytes = 30_000
    private static let volumeBytes = 320_000
    private static let valueBytesMax = 8000

    private unowned let simulator: Simulator
    /// The last committed entry at the time of each put. A value begins with its put's number.
    private var putIndices: [UInt64] = []
    /// The id of the last entry that has raised the alarm. Its put has the next one.
    private var alarmID: UInt64?
    /// Since when each host has had a full volume beside older snapshots.
    private var hoardingSince: [Int: Int64] = [:]
    private var hasWrittenAfterFaults = false

    init(_ simulator: Simulator) { self.simulator = simulator }

    var backlog: String? { hasWrittenAfterFaults ? nil : "no v3 put succeeds" }

    func begin() {
        for _ in 0..<3 { put() }
        tidy()
        watchVolumes()
    }

    // MARK: The quota

    private func put() {
        guard !hasWrittenAfterFaults else { return }
        simulator.onSomePort(milliseconds: 250) { [self] _, port in
            var random = SplitMix64(seed: simulator.clientRandom.next())
            var value = Array("\(putIndices.count) ".utf8)
            for _ in 0..<random.below(Self.valueBytesMax / 8) {
                withUnsafeBytes(of: random.next()) { value += $0 }
            }
            putIndices.append(simulator.checker.committedCount)
            let request = PutRequest(key: [UInt8(1 + random.below(4))], value: value)
            port.call("KV/Put", request) { [self] call in
                if call.failed(with: .noSpace) { simulator.coverage.count(.refusedAtQuota) }
                if call.isOK, simulator.faultsAreOver { hasWrittenAfterFaults = true }
                put()
            }
        }
    }

    private func tidy() {
        guard !hasWrittenAfterFaults else { return }
        simulator.freeV3Keys(milliseconds: 600) { [self] in tidy() }
    }

    func committed(_ entry: Entry) throws(Violation) {
        guard let request = entry.v3 else { return }
        let checker = simulator.checker.v3
        if case .alarm(let alarm) = request.command, alarm.action == .activate {
            alarmID = request.header.id
        }
        guard case .put(let put) = request.command,
            let number = Int(String(decoding: put.value.prefix { $0 != 0x20 }, as: UTF8.self))
        else { return }
        let bytes = checker.quotaBytesMax(since: putIndices[number])
        guard bytes <= 3 * Self.quotaBytes else {
            throw Violation("the quota holds", "keys and history take \(bytes) bytes")
        }
        guard request.header.id &- 1 == alarmID, bytes + entry.data.count <= Self.quotaBytes else {
            return
        }
        throw Violation(
            "no alarm for an old size",
            "entry \(entry.index) raises NOSPACE, and the keys took \(bytes) bytes since its call")
    }

    // MARK: The volume

    private func watchVolumes() {
        simulator.schedule(after: 100 * Simulation.millisecond) { [self] () throws(Violation) in
            watchVolumes()
            for host in simulator.hosts { try checkVolume(of: host) }
        }
    }

    private func checkVolume(of host: Host) throws(Violation) {
        host.storage.capacityBytes = Self.volumeBytes
        let isFull = host.storage.usedBytes + simulator.conditions.segmentBytes > Self.volumeBytes
        guard let process = host.process, isFull || process.isOutOfSpace,
            let count = try? process.files.snapshots.list().count, count > 2
        else { return hoardingSince[host.slot] = nil }
        let since = hoardingSince[host.slot] ?? simulator.now
        hoardingSince[host.slot] = since
        guard simulator.now - since > Simulation.second else { return }
        throw Violation("old snapshots give way", "\(host.id) keeps \(count) on a full volume")
    }
}

extension Simulator {
    /// Deletes all v3 keys after about this time, and compacts. Any of it may fail.
    func freeV3Keys(milliseconds: Int64, then: @escaping () -> Void) {
        onSomePort(milliseconds: milliseconds) { [unowned self] _, port in
            port.call("KV/DeleteRange", DeleteRangeRequest(key: [0], rangeEnd: [0])) { _ in
                self.onSomePort(milliseconds: 20) { [unowned self] _, port in
                    let request = CompactionRequest(revision: checker.v3.model.revision)
                    port.call("KV/Compact", request) { _ in then() }
                }
            }
        }
    }
}

import Cluster
import MemberEngine
import MemberDriver
import Platform
import RaftModel
import Storage
import StorageIO

/// A file whose damage a start must notice, or can do without.
struct RotTarget {
    var path: String
    /// Bytes from here on may also look damaged after a torn write, so they are left alone.
    var end: Int
    /// Whether the start also notices that the whole file is missing. It cannot miss the log's last
    /// segment.
    var canBeLost: Bool
}

extension Simulator {
    /// Damages a file or the store of one member, which is stopped for it.
    ///
    /// Only one member is damaged at a time, and only while the others are a majority without it.
    func rot(_ random: inout SplitMix64) {
        guard conditions.members != 2 else { return damageLongerLog() }
        let membership = checker.reference.membership
        guard membership.ids.count > 2, allKnowTheMembers, removals.isDone(membership),
            !hosts.contains(where: \.isDamaged),
            !hosts.contains(where: { $0.isGone && membership[$0.id] != nil }),
            let host = pickRunningHost(&random), membership[host.id] != nil,
            let target = host.rotTarget(&random)
        else { return }
        host.kill()
        if random.chance(percent: 20) {
            host.markStoreAsDamaged()
        } else {
            host.hasBitRot = true
            host.rot(target, &random)
        }
        host.restartLater()
    }

    /// Leaves a cluster of two with a damaged member, and one whose log is too short to be elected.
    private func damageLongerLog() {
        guard !hosts.contains(where: \.isDamaged),
            let leader = hosts.first(where: { $0.engine?.isLeader == true }),
            let follower = hosts.first(where: { $0.durable.lastIndex > leader.durable.lastIndex }),
            follower.engine != nil
        else { return }
        for host in [leader, follower] { host.losePower(keeping: .nothing) }
        follower.markStoreAsDamaged()
        for host in [leader, follower] { host.restartLater() }
    }

    /// A member that has not heard of a removal may still need the vote of the removed member, and
    /// that of the damaged one.
    private var allKnowTheMembers: Bool {
        let ids = checker.reference.membership.ids
        return ids.allSatisfy { id in
            slot(of: id).flatMap { hosts[$0].engine }?.membership.ids == ids
        }
    }
}

extension Host {
    private static let voidPath =
        "\(dataDirectory)/member/\(DataDirectoryNote.stateIsVoid.rawValue)"

    /// Leaves the note of a member that has found its store to differ from the others'.
    fileprivate func markStoreAsDamaged() {
        storage.replaceContents(of: Self.voidPath, with: [])
        isVoid = true
        simulator.trace.note(simulator.now) { "the store of \(id) counts as damaged" }
    }

    func noteRepairedStore(_ process: MemberProcess) {
        guard isVoid, !process.engine.needsStateTransfer, process.jobs.isEmpty,
            submitted.allSatisfy({ $0.snapshot == nil })
        else { return }
        isVoid = false
        simulator.coverage.count(.storeReplaced)
    }

    fileprivate func rotTarget(_ random: inout SplitMix64) -> RotTarget? {
        guard let process, let markedDurable else { return nil }
        let (directory, snapshots) = (process.files.directory, process.files.snapshots)
        var paths =
            (try? storage.list(directory.walPath))?.filter { WALSegmentName($0) != nil }
            .map { "\(directory.walPath)/\($0)" } ?? []
        let lastSegment = paths.last
        paths += (try? snapshots.list())?.map { snapshots.path(of: $0) } ?? []
        // In some runs the note of known kvd peers is deleted anyway.
        let notes = simulator.conditions.forgetsKvds ? [] : [directory.knownKvdPeersPath]
        paths += ([directory.markPath, directory.votePath] + notes).filter {
            (try? storage.kind(of: $0)) == .file
        }
        // The power can fail while the files are listed.
        guard !paths.isEmpty else { return nil }
        let path = random.pick(paths)
        let isMarked = path == "\(directory.walPath)/\(markedDurable.segment)"
        let lastUsed = storage.contents(of: path).lastIndex { $0 != 0 } ?? 0
        let end = isMarked ? markedDurable.bytes - 1 : lastUsed
        guard end > 0 else { return nil }
        return RotTarget(path: path, end: end, canBeLost: path != lastSegment && !isMarked)
    }

    /// Flips one bit in most cases. In others it changes a range of bytes or deletes the file.
    fileprivate func rot(_ target: RotTarget, _ random: inout SplitMix64) {
        let path = target.path
        let kind = random.below(10)
        if kind == 0, target.canBeLost {
            storage.loseFile(path)
            simulator.coverage.count(.rotLostFile)
            simulator.trace.note(simulator.now) { "\(path) of \(id) is lost" }
        } else if kind <= 2 {
            var bytes = storage.contents(of: path)
            let start = random.below(target.end)
            let range = start...(start + random.below(target.end - start))
            for offset in range { bytes[offset] ^= 1 + UInt8(random.below(255)) }
            storage.replaceContents(of: path, with: bytes)
            simulator.coverage.count(.rotRange)
            simulator.trace.note(simulator.now) { "bytes \(range) of \(path) of \(id) change" }
        } else {
            let offset = random.below(target.end)
            storage.flipBit(random.below(8), ofByte: offset, in: path)
            simulator.trace.note(simulator.now) {
                "a bit of byte \(offset) of \(path) of \(id) flips"
            }
        }
        simulator.coverage.count(.rotPlanted)
    }
}

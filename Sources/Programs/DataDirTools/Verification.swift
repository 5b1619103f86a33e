import RaftModel
import StateMachine
import StateRecovery
import Storage
package import StorageIO

/// `verify`: reads every byte of a member's files, and tells for each file whether it is intact.
///
/// The traces of copying a running member's dir are reported, but are no damage: see `CopiedLog`.
package struct Verification<IO: FileStorage> {
    private let storage: IO
    private let output: Output
    private let progress: Progress
    private var isWhole = true

    package init(_ storage: IO, _ output: Output, _ progress: Progress) {
        (self.storage, self.output, self.progress) = (storage, output, progress)
    }

    /// Returns false if something is damaged.
    ///
    /// - Parameter path: a member's dir, an archive, or one snapshot file.
    package static func run(
        _ path: String, wal: String? = nil, _ storage: IO, _ output: Output, _ progress: Progress
    ) throws(DumpError) -> Bool {
        if Archive.exists(at: path, storage) {
            return try ArchiveSource(path, storage).verify(output, progress)
        }
        var verification = Verification(storage, output, progress)
        if try storage.lookUp(path) == .file {
            try verification.file(path)
        } else {
            let files = try MemberFiles.find(path, wal: wal, storage: storage)
            let member = try verification.log(files)
            let (directory, names) = try files.snapshots(storage)
            for name in names { verification.snapshot(directory.path(of: name)) }
            verification.database(files)
            try verification.vote(files, of: member)
            try verification.mark(files, of: member)
            try verification.knownKvds(files, of: member)
        }
        return verification.isWhole
    }

    private func ok(_ path: String, _ detail: String) { output.line("\(path): ok, \(detail)") }

    private mutating func bad(_ path: String, _ detail: String) {
        isWhole = false
        output.line("\(path): DAMAGED: \(detail)")
    }

    private mutating func file(_ path: String) throws(DumpError) {
        // A backup may have any name.
        let isSegment =
            path.split(separator: "/").last.flatMap { WALSegmentName(String($0)) } != nil
        guard !isSegment else {
            throw .usage(
                "\(path) is one segment of a log, whose crc continues from the previous one. "
                    + "Specify its directory.")
        }
        snapshot(path)
    }

    // MARK: The log

    /// Returns the member that must own the other files, or nil if it is unknown or any may.
    private mutating func log(_ files: MemberFiles) throws(DumpError) -> MemberID? {
        let check = try LogCheck.run(files, storage, progress)
        let scan = check.scan
        if let mismatch = check.mismatch { bad(files.walPath, mismatch) }
        if let notes = try notesOfCopy(files, check) {
            report(scan, scan.damage.filter { !scan.isTraceOfCopying($0) }, files.walPath)
            reportCopy(scan.damage.filter(scan.isTraceOfCopying), notes, files.walPath)
            return check.replay.metadata?.memberID
        }
        // After damage, records do not follow each other.
        let damage = scan.damage.isEmpty ? check.problem.map { [$0] } ?? [] : scan.damage
        report(scan, damage, files.walPath)
        if let applied = check.lostIndex {
            bad(
                files.walPath,
                "the member had applied entries up to \(applied), the log ends at "
                    + "\(check.lastIndex). Start it with --rejoin, or restore a backup.")
        }
        if check.isWhole, check.lastIndex == 0 { try checkIsNoRestore(files) }
        return check.isRestored ? nil : check.replay.metadata?.memberID
    }

    /// A start refuses an empty log beside a snapshot, unless a leader has sent that.
    private mutating func checkIsNoRestore(_ files: MemberFiles) throws(DumpError) {
        guard try files.snapshots(storage).names.first?.format == .kvd,
            try files.notes(storage).isDisjoint(with: [.joining, .rejoining])
        else { return }
        bad(
            files.walPath,
            "it is empty beside a snapshot, as after an interrupted restore. Restore again.")
    }

    /// Returns nil unless the dir looks like a usable copy of a running member's dir.
    private func notesOfCopy(_ files: MemberFiles, _ check: LogCheck) throws(DumpError) -> [String]?
    {
        guard let last = check.scan.segments.last, !check.isWhole || last.isClosed,
            check.scan.segments.contains(where: { $0.writer == .kvd })
        else { return nil }
        let mark = try files.mark(storage)
        let snapshot = try progress.readNewestSnapshot(files, storage)
        guard let log = try progress.readCopiedLog(files, after: snapshot, mark: mark, storage)
        else { return nil }
        guard log.notes.isEmpty else {
            return log.notes + ["--force-new-cluster and kvd-dump restore open it"]
        }
        guard check.scan.damage.contains(where: check.scan.isTraceOfCopying) else { return nil }
        return ["the newest snapshot and the log after it are intact; older states may be missing"]
    }

    private func reportCopy(_ traces: [WALError], _ notes: [String], _ directory: String) {
        for trace in traces {
            let problem =
                trace.recordNumber > 0
                ? "the data is from a different point in time" : trace.problem
            output.line("\(trace.file): INCOMPLETE: \(Self.place(trace))\(problem)")
        }
        for note in notes { output.line("\(directory): INCOMPLETE: \(note)") }
    }

    private mutating func report(
        _ scan: LogScanSummary, _ damage: [WALError], _ directory: String
    ) {
        for segment in scan.segments {
            let path = "\(directory)/\(segment.name)"
            let own = damage.filter { $0.file == path }
            for error in own { bad(path, Self.text(error)) }
            guard own.isEmpty, !scan.damage.contains(where: { $0.file == path }) else { continue }
            var detail = "\(segment.recordCount) records"
            if let indices = segment.indices {
                detail += ", entries \(indices.lowerBound) to \(indices.upperBound)"
            }
            if let cut = scan.cut, cut.file == path {
                detail +=
                    "; \(cut.bytes) bytes of an unfinished write from byte \(cut.offsetBytes) on, "
                    + "which the next start cuts off"
            }
            ok(path, detail)
        }
        let files = Set(scan.segments.map { "\(directory)/\($0.name)" })
        for error in damage where !files.contains(error.file) {
            bad(error.file, Self.text(error))
        }
    }

    private static func text(_ error: WALError) -> String {
        "\(place(error))\(error.problem). \(error.advice)"
    }

    private static func place(_ error: WALError) -> String {
        guard error.recordNumber > 0 else { return "" }
        return "at byte \(error.offsetBytes) (record \(error.recordNumber)): "
    }

    // MARK: The other files

    private mutating func snapshot(_ path: String) {
        do throws(DumpError) {
            let snapshot = try progress.readSnapshot(path, storage)
            let (image, v3) = (snapshot.image, V3Summary(snapshot.image.v3))
            guard !snapshot.isDatabase else { return ok(path, v3.text) }
            ok(
                path,
                "index \(image.index), \(image.nodeCount) nodes, hash "
                    + ByteText.hex(image.contentHash, digits: 16) + v3.suffix)
        } catch {
            // A running server may have removed it since it was listed.
            if storage.lacks(path) { return }
            bad(path, error.description(without: path))
        }
    }

    /// The database of an etcd 3 has no checksums, so this finds only damage of its structure.
    private mutating func database(_ files: MemberFiles) {
        guard let path = files.snapPath.map(EtcdDatabaseName.current.path(in:)),
            !storage.lacks(path), !DatabasePlaceholder.exists(at: path, storage)
        else { return }
        progress.begin("reading \(path)", totalBytes: 0)
        do throws(SnapshotLoadError) {
            let loaded = try LoadedSnapshot.readDatabase(
                path, storage: storage, within: progress.memory, progress: progress.reached)
            ok(path, V3Summary(loaded.image.v3).text)
        } catch {
            if storage.lacks(path) { return }
            if case .changing = error { return output.line("\(path): INCOMPLETE: \(error)") }
            bad(path, DumpError("\(error)").description(without: path))
        }
    }

    private mutating func vote(_ files: MemberFiles, of member: MemberID?) throws(DumpError) {
        guard let path = files.votePath, let found = try files.vote(storage) else { return }
        if found.isBlank { return ok(path, "nothing promised yet") }
        check(
            path, of: found.member, member, "term \(found.term), vote \(found.vote)",
            ifUnreadable: "Start the member with --rejoin, which does not vote before it has the "
                + "state from its peers.")
    }

    private mutating func mark(_ files: MemberFiles, of member: MemberID?) throws(DumpError) {
        guard let path = files.markPath, let found = try files.mark(storage) else { return }
        if found.isBlank { return ok(path, "nothing applied yet") }
        check(
            path, of: found.member, member, "applied up to \(found.values.commit)",
            ifUnreadable: "It may be removed: the member then answers reads only when it has "
                + "applied its whole log.")
    }

    private mutating func knownKvds(_ files: MemberFiles, of member: MemberID?) throws(DumpError) {
        guard let path = files.kvdNotePath else { return }
        switch try files.knownKvds(storage) {
        case .none: return
        case .damaged:
            check(
                path, of: nil, member, "",
                ifUnreadable: "It may be removed: it is ignored at startup.")
        case .note(let note):
            check(
                path, of: note.owner.memberID, member,
                "\(note.members.count) other members are known to run kvd", ifUnreadable: "")
        }
    }

    /// - Parameters:
    ///   - owner: whose file it is, or nil if it is unreadable.
    ///   - member: whose log it is, or nil if unknown.
    private mutating func check(
        _ path: String, of owner: MemberID?, _ member: MemberID?, _ detail: String,
        ifUnreadable advice: String
    ) {
        guard let owner else { return bad(path, "nothing in it can be read. \(advice)") }
        guard let member, owner != member else { return ok(path, detail) }
        bad(
            path,
            "it belongs to member \(owner), the log to member \(member). Restore the correct file.")
    }
}

extension LogScanSummary {
    /// A running member releases old segments, so a copier can miss them.
    fileprivate func isTraceOfCopying(_ error: WALError) -> Bool {
        if case .missingSegment = error.code { return true }
        return gaps.contains(error) || reuses.contains(error)
    }
}

extension DumpError {
    /// The description without the path at its start.
    fileprivate func description(without path: String) -> String {
        for prefix in ["\(path): ", "\(path) "] where description.hasPrefix(prefix) {
            return String(description.dropFirst(prefix.count))
        }
        return description
    }
}

import StateMachine
import StateRecovery
import Storage
package import StorageIO

/// The directory of `--wal-archive`, for a reader. It chooses the folder that has a point.
///
///     ARCHIVE/TIME-CLUSTER-MEMBER/…    `ArchiveFolder`, with `ArchiveFile`s
///     ARCHIVE/….wal.lz4, ….ksnap       the closed segments of a kvd before 0.4: `ArchivedLog`
///
/// Members of one cluster write the same entries into their folders. A restored cluster can repeat
/// the ids, indices and revisions of its source, so histories are told apart by their entries.
struct Archive<IO: FileStorage> {
    typealias Stretch = ArchiveStretch<IO>

    let path: String
    private(set) var stretches: [Stretch] = []
    /// The first log of each folder that follows a missing file, and the time of its last such log.
    private(set) var holes: [(path: String, time: Int64)] = []
    let hasSegments: Bool
    private let storage: IO

    /// The clocks of two machines may differ by so many nanoseconds.
    private static var skewMax: Int64 { 60_000_000_000 }

    /// Whether the path is an archive, or one of its folders.
    static func exists(at path: String, _ storage: IO) -> Bool {
        let names = (try? storage.list(path)) ?? []
        return !names.contains("member")
            && (ArchivedSegments.exist(in: path, storage)
                || names.contains { ArchiveFolder<IO>.isName($0) || ArchiveFile($0) != nil })
    }

    init(_ path: String, _ storage: IO) throws(DumpError) {
        guard try storage.lookUp(path) == .directory else {
            throw DumpError("\(path) is no directory. Give --archive what --wal-archive was.")
        }
        (self.path, self.storage) = (path, storage)
        hasSegments = ArchivedSegments.exist(in: path, storage)
        let itself = ArchiveFolder(name: "", path: path, storage: storage)
        for folder in try ArchiveFolder.all(in: path, storage) + [itself] {
            let found = Stretch.all(of: try folder.files(), in: folder)
            stretches += found.stretches
            if let first = found.strays.first, let last = found.strays.last {
                holes.append((folder.path(of: first), last.end.time))
            }
        }
    }

    func load(_ options: StateSource.Options, _ progress: Progress) throws(DumpError) -> StateSource
    {
        var target = options.target
        if case .time(let time) = target, stretches.allSatisfy({ $0.end.time <= time }) {
            target = .end
        }
        let candidates = try target == .end ? newest() : reaching(target)
        guard !candidates.isEmpty else {
            guard hasSegments else { throw absence }
            return try loadSegments(options, progress)
        }
        var problems: [String] = []
        for stretch in candidates {
            do throws(DumpError) {
                var source = try stretch.load(target, progress)
                let end =
                    target == .end
                    ? ", which ends at \(RestorePoint.seconds(stretch.end.time))" : ""
                source.notes += problems.map { "passed over: \($0)" }
                source.notes.append("taken from \(stretch.folder.path)\(end)")
                return source
            } catch {
                problems.append("\(error)")
            }
        }
        throw DumpError(problems.joined(separator: " "))
    }

    func loadSegments(
        _ options: StateSource.Options, _ progress: Progress
    ) throws(DumpError) -> StateSource {
        var options = options
        options.archive = path
        let files = MemberFiles(memberPath: nil, walPath: "\(path)/wal")
        let log = ArchivedLog(files.walPath, archive: path, storage: storage)
        return try StateSource.load(files, options, log, progress)
    }

    var absence: DumpError {
        guard !stretches.isEmpty else {
            return DumpError("\(path) has no snapshot of an archive. Give what --wal-archive was.")
        }
        return DumpError("\(path) does not have that point. It has\(Self.list(stretches))")
    }

    private static func list(_ stretches: [Stretch]) -> String {
        ":" + stretches.suffix(20).map { "\n  \($0.folder.path): \($0.range)" }.joined()
    }

    private func ambiguity(_ rivals: [Stretch]) -> DumpError {
        DumpError(
            "\(path) has that point in more than one history, as after a restore. Give the folder "
                + "that you mean as the archive\(Self.list(rivals))")
    }

    // MARK: Choosing

    /// Returns the stretches that have the target, which are all of one history.
    private func reaching(_ target: RestorePoint) throws(DumpError) -> [Stretch] {
        let found = stretches.compactMap { stretch in
            stretch.log(reaching: target).map { (stretch: stretch, log: $0) }
        }
        guard !found.isEmpty else {
            // A snapshot at the point itself needs no log.
            return stretches.filter { stretch in
                guard case .time(let time) = target else { return stretch.begin.matches(target) }
                return (stretch.begin.time...stretch.end.time).contains(time)
            }
        }
        for (position, own) in found.enumerated() {
            for other in found.dropFirst(position + 1) {
                guard isSameHistory(own, other) == true else {
                    throw ambiguity(found.map(\.stretch))
                }
            }
        }
        return found.map(\.stretch)
    }

    /// Returns the stretches of the history that was written last, the longest first.
    private func newest() throws(DumpError) -> [Stretch] {
        guard let last = stretches.max(by: { $0.end.time < $1.end.time }) else { return [] }
        var same: [Stretch] = []
        for other in stretches where other.end.time >= last.begin.time {
            let common = RestorePoint.index(min(last.end.index, other.end.index))
            if other.folder.path == last.folder.path {
                if other.begin == last.begin { same.append(other) }
            } else if let own = last.log(reaching: common), let log = other.log(reaching: common) {
                guard isSameHistory((last, own), (other, log)) == true else {
                    throw ambiguity([last, other])
                }
                same.append(other)
            } else if other.end.time - max(last.begin.time, other.begin.time) > Self.skewMax {
                throw ambiguity([last, other])
            }
        }
        if let hole = holes.first(where: { $0.time > last.end.time }) {
            throw DumpError(
                "\(hole.path): the file before it is missing. Fetch it, or take what is in front "
                    + "of it with --at-index \(last.end.index).")
        }
        return same.sorted { $0.end.index > $1.end.index }
    }

    /// Returns nil if the logs have no index in common. A log that cannot be read is judged by its
    /// cluster's id, and a restore passes over it.
    private func isSameHistory(
        _ own: (stretch: Stretch, log: ArchiveFile), _ other: (stretch: Stretch, log: ArchiveFile)
    ) -> Bool? {
        do throws(DumpError) {
            return try own.stretch.agrees(own.log, with: other.log, of: other.stretch)
        } catch {
            return own.stretch.folder.cluster == other.stretch.folder.cluster
        }
    }

    // MARK: Verifying

    /// Restores every stretch from its first snapshot to its end, and reads its other snapshots.
    /// Returns false if something is damaged.
    func verify(_ output: Output, _ progress: Progress) throws(DumpError) -> Bool {
        guard !stretches.isEmpty || hasSegments else { throw absence }
        var isWhole = holes.isEmpty
        func check(_ name: String, _ body: () throws(DumpError) -> String) {
            do throws(DumpError) { output.line("\(name): ok, \(try body())") } catch {
                isWhole = false
                output.line("\(name): DAMAGED: \(error)")
            }
        }
        if hasSegments {
            check(path) { () throws(DumpError) in
                let state = try loadSegments(StateSource.Options(), progress).state
                return "its closed segments restore index \(state.appliedIndex)"
            }
        }
        for stretch in stretches {
            check(stretch.folder.path) { () throws(DumpError) in
                let first = try stretch.read(stretch.snapshots[0], progress)
                _ = try stretch.replay(from: first, until: .end, progress)
                for later in stretch.snapshots.dropFirst() { _ = try stretch.read(later, progress) }
                return "restores \(stretch.range)"
            }
        }
        for hole in holes { output.line("\(hole.path): DAMAGED: the file before it is missing") }
        return isWhole
    }
}

/// The files of a kvd before 0.4.
package enum ArchivedSegments {
    package static func exist(in archive: String, _ storage: some FileStorage) -> Bool {
        ((try? storage.list(archive)) ?? []).contains { $0.hasSuffix(".wal.lz4") }
    }
}

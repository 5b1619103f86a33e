package import Cluster
import Glibc
import ProtoWire
package import RaftModel
import StateMachine
import StateRecovery
package import Storage
package import StorageIO
import V3Store

/// The files of a member whose cluster has lost its quorum, or an archive of that cluster.
package struct Survivor {
    /// The end of a log. By Raft's rule, the greatest one has every committed entry of the others.
    package struct LogEnd: Comparable, Sendable {
        package var term: UInt64
        package var index: UInt64

        package init(term: UInt64, index: UInt64) { (self.term, self.index) = (term, index) }

        package static func < (a: LogEnd, b: LogEnd) -> Bool {
            (a.term, a.index) < (b.term, b.index)
        }
    }

    /// kvctl has another type of the name `Member`.
    package typealias Peer = Member

    package let path: String
    package let member: MemberID
    package let cluster: ClusterID
    /// As of the committed entries.
    package let membership: Membership
    /// Whether the files have all that the member has acknowledged.
    package let isWhole: Bool
    /// Whether its member neither votes nor campaigns.
    package private(set) var isRejoining = false
    package let hasWrongKeys: Bool
    /// The writes at the end of the log that are not known to be committed, without values.
    package let doubtfulWrites: [String]
    /// The greatest revision of any history in an archive; 0 for a data dir.
    package private(set) var revisionSeen: Int64 = 0
    /// An archive's histories that have left this one, for an operator.
    package private(set) var successors: [String] = []
    /// After the last entry of the log.
    private let state: MemberState

    package var end: LogEnd { LogEnd(term: state.appliedTerm, index: state.appliedIndex) }
    package var history: ClusterHistory { state.history }
    /// nil while v3 is off.
    package var revision: Int64? { state.v3.isOn ? state.v3.view.keys.revision : nil }
    /// The last time in the log, in Unix nanoseconds.
    package var time: Int64? { state.clock.synced.map { $0 &+ state.clock.wallOffset } }

    /// - Parameter lineage: chooses among the histories of an archive.
    package init(
        _ path: String, wal: String? = nil, of lineage: Lineage? = nil,
        storage: some FileStorage = PosixStorage()
    ) throws(DumpError) {
        let isArchive = Archive.exists(at: path, storage)
        let options = StateSource.Options(lineage: isArchive ? lineage : nil)
        let source = try StateSource.load(path, wal: wal, options, storage, Progress(nil))
        (self.path, state, membership) = (path, source.state, source.state.membership)
        (member, cluster) = (source.metadata.memberID, source.metadata.clusterID)
        var replayed = ReplayedLog(reading: source.state, within: Progress.ceiling)
        for entry in source.tail {
            if let problem = replayed.follow(entry, on: source.state) {
                throw DumpError("\(path): \(problem).")
            }
        }
        doubtfulWrites = source.tail.compactMap(Self.describe)
        hasWrongKeys = source.flaws.contains(.hasWrongKeys)
        guard !isArchive else {
            isWhole = false
            let whole = try ArchiveSource.whole(path, storage)
            revisionSeen = whole.histories.revisionMax { _ in true }
            // An operator who names one folder has chosen its history.
            guard whole.path == path else { return }
            let own = Lineage(cluster: cluster, history: history)
            successors = whole.histories.successors(of: own).map(\.summary)
            return
        }
        let files = try MemberFiles.find(path, wal: wal, storage: storage)
        let notes = try files.notes(storage)
        isWhole = notes.isEmpty && source.flaws.isEmpty
        isRejoining = notes.contains(.rejoining)
    }

    /// The longer log comes first, because the other lacks acknowledged writes.
    package func isBetter(than other: Survivor) -> Bool {
        end > other.end || (end == other.end && other.hasWrongKeys && !hasWrongKeys)
    }

    private static func describe(_ entry: Entry) -> String? {
        guard entry.kind == .normal, entry.wallTime == nil else { return nil }
        if let v3 = V3Description(entry: entry.data) { return "v3 \(v3.text(.bytes(0)))" }
        guard let request = try? Request.decode(entry.data), request.path.starts(with: "/1/".utf8)
        else { return nil }
        return "v2 \(request.method.word) \(ByteText.escaped(Array(request.path.dropFirst(2))))"
    }

    // MARK: The new cluster

    /// Throws if `replace` would refuse the place of the log.
    package static func checkLogPlace(_ wal: String?, of dataDirectory: String) throws(DumpError) {
        _ = try LogPlace(wal, of: dataDirectory, PosixStorage())
    }

    /// Makes `dataDirectory` that of a new cluster's only member, with this survivor's state. The
    /// caller holds its locks. Returns the options that name the old files to the tools.
    ///
    /// The new files are complete before an old one moves. A start refuses a dir that an
    /// interruption has left without `member`.
    ///
    /// - Parameter now: Unix nanoseconds, which make the new ids differ from all earlier ones.
    package func replace(
        _ dataDirectory: String, wal: String?, as own: Member, lost: [MemberID] = [],
        revisionBump: Int64, now: Int64, logOptions: WALOptions = WALOptions(),
        storage: some FileStorage = PosixStorage()
    ) throws(DumpError) -> String {
        let place = try LogPlace(wal, of: dataDirectory, storage)
        let stamp = RestorePoint.seconds(now).filter { $0 != "-" && $0 != ":" }
        let (new, old) = ("\(dataDirectory)/.recovered-\(stamp)", "before-recovery-\(stamp)")
        var restoration = Restoration()
        (restoration.source, restoration.walDirectory) = (dataDirectory, wal)
        (restoration.target, restoration.name) = (new, own.name)
        restoration.initialCluster = own.peerURLs.map { "\(own.name)=\($0)" }.joined(separator: ",")
        (restoration.token, restoration.origin) = ("recovered-\(now)", .recovered)
        (restoration.lost, restoration.logOptions) = (lost, logOptions)
        let start = try restoration.start(from: state).raised(by: state.v3.isOn ? revisionBump : 0)
        _ = try restoration.write(start, storage, Progress(nil))
        try DumpError.catching { () throws(StorageError) in
            let (member, kept) = ("\(dataDirectory)/member", "\(dataDirectory)/\(old)")
            var owner = stat()
            let hasOwner = storage is PosixStorage && stat(member, &owner) == 0
            // The server's user must be able to open what root has written, also after a crash.
            let isOthers = hasOwner && owner.st_uid != geteuid()
            if isOthers { try? Self.give("\(new)/member", to: owner) }
            try storage.createDirectories(kept)
            try storage.rename(member, to: "\(kept)/member")
            try storage.syncDirectory(kept)
            try storage.syncDirectory(dataDirectory)
            if let wal = place.outside {
                try Self.replaceLog(in: wal, from: "\(new)/member/wal", ".\(old)", storage)
                try place.restoreLink(in: "\(new)/member", storage)
            }
            try storage.rename("\(new)/member", to: member)
            try storage.remove(new)
            try storage.syncDirectory(dataDirectory)
            for path in [member, place.outside].compactMap(\.self) where isOthers {
                try Self.give(path, to: owner)
            }
        }
        return "\(dataDirectory)/\(old)" + (place.outside.map { " --wal-dir \($0)/.\(old)" } ?? "")
    }

    /// The log may be on another file system, so the old one stays there under a hidden name.
    private static func replaceLog(
        in wal: String, from new: String, _ hiddenName: String, _ storage: some FileStorage
    ) throws(StorageError) {
        try storage.createDirectories("\(wal)/\(hiddenName)")
        // The operator may keep backups there, too.
        for name in try storage.list(wal)
        where WALSegmentName(name) != nil
            || (name.hasSuffix(".tmp") && !FileSystemNames.contains(name))
        {
            try storage.rename("\(wal)/\(name)", to: "\(wal)/\(hiddenName)/\(name)")
        }
        try storage.syncDirectory("\(wal)/\(hiddenName)")
        for name in try storage.list(new) {
            if WALSegmentName(name) != nil {
                let copy = try storage.open("\(wal)/\(name)", for: .creating)
                try copy.write(try storage.open("\(new)/\(name)", for: .reading).readAll(), at: 0)
                try copy.sync()
            }
            try storage.remove("\(new)/\(name)")
        }
        try storage.syncDirectory(wal)
        try storage.remove(new)
    }

    private static func give(_ path: String, to owner: stat) throws(StorageError) {
        guard lchown(path, owner.st_uid, owner.st_gid) == 0 else {
            throw StorageError(.write, path, code: errno)
        }
        guard try PosixStorage().kind(of: path) == .directory else { return }
        for name in try PosixStorage().list(path) where !FileSystemNames.contains(name) {
            try give("\(path)/\(name)", to: owner)
        }
    }
}

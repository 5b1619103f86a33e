import Glibc
import Storage
import StorageIO
import TextFormats

/// Looks for a member's files in the places that a typo in `--data-dir` or `--wal-dir` misses. A
/// start without them would create an empty cluster, which clients mistake for the real one.
package struct LogSearch {
    package struct Find: Equatable, Sendable {
        /// The flag and value that lead to the files.
        package enum Way: Equatable, Sendable {
            case dataDirectory(String)
            case logDirectory(String)
            /// No `--wal-dir`.
            case defaultLogDirectory
        }

        /// The directory with the log, or with the snapshots of a member whose log is elsewhere.
        package let path: String
        package let way: Way
        /// Whether a start would write among these files. Others may be a copy, or another
        /// member's.
        package let overlaps: Bool
    }

    private let dataDirectory: String
    private let walDirectory: String?
    private let storage = PosixStorage()

    /// The number of names that are looked at in a directory, and in all those below it.
    private static let namesMax = 1000

    package init(dataDirectory: String, walDirectory: String?) {
        self.dataDirectory = withoutTrailingSlashes(dataDirectory)
        self.walDirectory = walDirectory.map(withoutTrailingSlashes)
    }

    private var walPath: String { walDirectory ?? "\(dataDirectory)/member/wal" }

    /// Whether the flags lead to a member: to its log, and to the rest of its files.
    package var isMemberInPlace: Bool {
        holdsLog(walPath) && isDirectory("\(dataDirectory)/member")
    }

    /// Returns the files that the flags do not lead to, the most likely ones first.
    package func finds() -> [Find] {
        var finds = enclosingMember()
        if holdsLog(dataDirectory) {
            finds.append(
                Find(path: dataDirectory, way: .logDirectory(dataDirectory), overlaps: true))
        }
        let standard = "\(dataDirectory)/member/wal"
        if holdsLog(standard) {
            finds.append(Find(path: standard, way: .defaultLogDirectory, overlaps: true))
        }
        let children = directories(in: dataDirectory)
        // A lazy collection would list them several times, and trap if they changed.
        var grandchildren: [String] = []
        for child in children where grandchildren.count < Self.namesMax {
            grandchildren += directories(in: child)
        }
        let near = lookalikes(of: dataDirectory) + children + grandchildren.prefix(Self.namesMax)
        finds += (near + [parentPath(of: dataDirectory)]).compactMap(member(in:))
        finds += (logDirectoriesNearby + children).filter(holdsLog).map {
            Find(path: $0, way: .logDirectory($0), overlaps: false)
        }
        let hasLog = holdsLog(walPath)
        var seen: Set = [Self.resolved(walPath), Self.resolved("\(dataDirectory)/member/snap")]
        return finds.filter { find in
            // With a log and no member dir, only the rest of that member is of interest.
            let isOtherMember = hasLog && !isMemberInPlace && !find.overlaps && holdsLog(find.path)
            return !isOtherMember && seen.insert(Self.resolved(find.path)).inserted
        }
    }

    /// Returns the members in the data dirs `NAME.etcd` beside this one.
    package func membersOfOtherNames() -> [Find] {
        siblings(of: dataDirectory).filter { $0.hasSuffix(".etcd") }.compactMap(member(in:))
    }

    /// Returns the member whose `member` dir is the data dir, or contains it.
    private func enclosingMember() -> [Find] {
        [dataDirectory, Self.resolved(dataDirectory)].compactMap { path in
            let names = path.split(separator: "/", omittingEmptySubsequences: false)
            guard let place = names.lastIndex(of: "member") else { return nil }
            let outer = parentPath(of: names[...place].joined(separator: "/"))
            let (log, snapshots) = ("\(outer)/member/wal", "\(outer)/member/snap")
            guard holdsLog(log) || isDirectory(snapshots) else { return nil }
            return Find(
                path: holdsLog(log) ? log : snapshots, way: .dataDirectory(outer), overlaps: true)
        }
    }

    private func member(in directory: String) -> Find? {
        let (log, snapshots) = ("\(directory)/member/wal", "\(directory)/member/snap")
        guard holdsLog(log) || !names(in: snapshots).isEmpty else { return nil }
        return Find(
            path: holdsLog(log) ? log : snapshots, way: .dataDirectory(directory), overlaps: false)
    }

    private var logDirectoriesNearby: [String] {
        guard let walDirectory else { return [] }
        return lookalikes(of: walDirectory)
            + ["\(walDirectory)/wal", "\(walDirectory)/member/wal", parentPath(of: walDirectory)]
    }

    /// Returns paths that differ only in stray characters, or in the suffix `.etcd`: Debian has
    /// `default`, and Red Hat `default.etcd`.
    private func lookalikes(of path: String) -> [String] {
        func stem(_ path: String) -> Substring {
            let name = Self.withoutStrayCharacters(String(path.split(separator: "/").last ?? ""))
            return name.dropLast(name.hasSuffix(".etcd") ? 5 : 0)
        }
        let plain = withoutTrailingSlashes(Self.withoutStrayCharacters(path))
        guard !plain.isEmpty else { return [] }
        let own = stem(plain)
        return ([plain] + siblings(of: plain).filter { stem($0) == own }).filter { $0 != path }
    }

    /// Removes what files of variables leave in a value: line ends, a byte order mark, a comment,
    /// and spaces or quotes around it.
    package static func withoutStrayCharacters(_ path: String) -> String {
        let spaced = path.unicodeScalars.map { $0 == "\t" || $0 == "\u{A0}" ? " " : $0 }
        var text = String(String.UnicodeScalarView(spaced.filter { $0 >= " " && $0 != "\u{FEFF}" }))
        if let comment = text.firstRange(of: " #") { text = String(text[..<comment.lowerBound]) }
        var bare = text.trimmingSpaces().drop { "\"'".contains($0) }
        while let last = bare.last, "\"'".contains(last) { bare.removeLast() }
        return String(bare)
    }

    // MARK: Directories

    private func holdsLog(_ path: String) -> Bool {
        // A start finishes a replacement, during which no segment may have its name.
        let marker = LogReplacement<PosixStorage>.markerPrefix
        return names(in: path).contains { WALSegmentName($0) != nil || $0.hasPrefix(marker) }
    }

    private func isDirectory(_ path: String) -> Bool {
        (try? storage.kind(of: path)) == .directory
    }

    /// A directory that cannot be read counts as empty.
    private func names(in path: String) -> [String] { (try? storage.list(path)) ?? [] }

    private func directories(in path: String) -> [String] {
        names(in: path).prefix(Self.namesMax).map { "\(path)/\($0)" }.filter(isDirectory)
    }

    private func siblings(of path: String) -> [String] {
        let parent = parentPath(of: path)
        let prefix =
            path.utf8.contains(UInt8(ascii: "/")) ? (parent == "/" ? "/" : "\(parent)/") : ""
        return names(in: parent).map { prefix + $0 }.filter { $0 != path }
    }

    /// Returns the absolute path without links, or `path` if it does not exist.
    package static func resolved(_ path: String) -> String {
        guard let real = realpath(path, nil) else { return path }
        defer { free(real) }
        return String(cString: real)
    }
}

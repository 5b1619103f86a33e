internal import Glibc
internal import StorageIO

/// Finds the data in kvd's container image, whose volumes may be those of another image.
///
///     image               working directory    data without --data-dir
///     etcd from 3.5.7     /var/lib/etcd        /var/lib/etcd/NAME.etcd
///     etcd before that    /                    /NAME.etcd
///     kvd up to 0.4.1     /                    /var/lib/kvd, by ETCD_DATA_DIR
///
/// The image has both etcd's working directory and kvd's variable. An entry point cannot choose
/// between them, because a pod's `command` replaces it.
package struct ImageLayout: Sendable {
    private static let workingDirectory = "/var/lib/etcd"

    /// Empty, unless the image's files are unpacked into a folder.
    private let root: String
    /// Whether the working directory is `/`, so that relative paths need no search.
    private let isAtRoot: Bool
    /// Whether `ETCD_DATA_DIR` has the image's value.
    private let namesOwnVolume: Bool

    private var etcdVolume: String { root + Self.workingDirectory }
    private var ownVolume: String { "\(root)/var/lib/kvd" }

    /// Returns nil outside the image. If the data need no search, and the command may be one for
    /// kvd's earlier image, it changes to `/`. The process can start over there.
    package static func enter(arguments: [String], environment: [String: String]) -> ImageLayout? {
        guard let pointer = getcwd(nil, 0) else { return nil }
        defer { free(pointer) }
        let path = String(cString: pointer)
        let isAtRoot = !path.hasSuffix(workingDirectory)
        let root = path == "/" ? "" : String(path.dropLast(isAtRoot ? 0 : workingDirectory.count))
        func layout(isAtRoot: Bool) -> ImageLayout {
            let isOwn = environment["ETCD_DATA_DIR"] == "\(root)/var/lib/kvd"
            return ImageLayout(root: root, isAtRoot: isAtRoot, namesOwnVolume: isOwn)
        }
        let image = layout(isAtRoot: isAtRoot)
        guard access(image.ownVolume, F_OK) == 0, access(image.etcdVolume, F_OK) == 0 else {
            return nil
        }
        // A host can have both directories, too. The image always has the variable.
        guard !isAtRoot, environment["ETCD_DATA_DIR"] != nil,
            image.beginsAtRoot(roughValues(arguments, environment))
        else {
            return image
        }
        return layout(isAtRoot: chdir("\(root)/") == 0)
    }

    /// The flags cannot be parsed yet, because the configuration file may have a relative path.
    private static func roughValues(_ arguments: [String], _ environment: [String: String])
        -> [String: String]
    {
        var values: [String: String] = [:]
        for (name, value) in environment where name.hasPrefix("ETCD_") {
            values[String(name.dropFirst(5).lowercased().map { $0 == "_" ? "-" : $0 })] = value
        }
        for (word, next) in zip(arguments, arguments.dropFirst() + [""]) where word.hasPrefix("-") {
            let parts = word.drop { $0 == "-" }.split(separator: "=", maxSplits: 1).map(String.init)
            if let name = parts.first { values[name] = parts.count > 1 ? parts[1] : next }
        }
        return values
    }

    private func beginsAtRoot(_ values: [String: String]) -> Bool {
        let data = values["data-dir"] ?? ""
        let isNamed = data.hasPrefix("/") && data != ownVolume
        guard hasEtcdVolume || Self.hasName(in: etcdVolume, where: { _ in true }) else {
            return isNamed || !Self.hasName(in: "\(root)/") { $0.hasSuffix(".etcd") }
        }
        guard isNamed || (data == ownVolume && Self.mayHoldData(ownVolume)) else { return false }
        return values.contains { name, path in
            (name.hasSuffix("-file") || name.hasPrefix("wal-")) && !path.isEmpty
                && access(path, F_OK) != 0 && access("\(root)/\(path)", F_OK) == 0
        }
    }

    func chooseDataDirectory(in values: inout FlagValues) {
        // A configuration file replaces the variable, but other places are lost with the container.
        let name = values.dataDirectory
        let isUnplaced =
            namesOwnVolume && values.dataDir.isEmpty && access(name, F_OK) != 0 && !isInRoot(name)
        if isUnplaced { values.set("data-dir", to: ownVolume, by: .derived(from: "data-dir")) }
        guard !isAtRoot else { return }
        if isUnplaced || values.variables["data-dir"] == "ETCD_DATA_DIR",
            values.dataDir == ownVolume
        {
            reconsiderVariable(in: &values)
        }
        let path = values.dataDirectory
        guard !path.hasPrefix("/"), access(path, F_OK) != 0, isInRoot(path) else { return }
        values.set("data-dir", to: "\(root)/\(path)", by: .derived(from: "data-dir"))
    }

    private func reconsiderVariable(in values: inout FlagValues) {
        let name = "\(values.name).etcd"
        let etcds = ["\(etcdVolume)/\(name)", "\(root)/\(name)"].first(where: Self.mayHoldData)
        if Self.hasName(in: ownVolume, where: { $0 == "member" || $0 == "proxy" }) {
            guard let etcds else { return }
            values.notes.append(
                .unusedSetting(
                    "\(etcds) IS NOT SERVED, because \(ownVolume) holds data, too. "
                        + "Choose one with --data-dir"))
        } else if etcds != nil || hasEtcdVolume || isInRoot(name) {
            values.unset("data-dir")
            values.notes.append(
                ConfigurationNote(
                    .notice, "flags", "\(ownVolume) is unused, because etcd's volume is mounted"))
        }
    }

    private var hasEtcdVolume: Bool {
        Self.isWritableMount(etcdVolume) || Self.mayHoldData(etcdVolume)
            || Self.hasName(in: etcdVolume) { Self.mayHoldData("\(etcdVolume)/\($0)") }
    }

    private func isInRoot(_ path: String) -> Bool {
        Self.mayHoldData("\(root)/\(path)") || Self.isWritableMount("\(root)/\(path)")
    }

    /// etcd's image runs as root, so its dir may be unreadable. The start reports that.
    private static func mayHoldData(_ path: String) -> Bool {
        ["member", "proxy"].contains { access("\(path)/\($0)", F_OK) == 0 || errno == EACCES }
    }

    private static func isWritableMount(_ path: String) -> Bool {
        var (own, parent) = (stat(), stat())
        guard stat(path, &own) == 0, stat("\(path)/..", &parent) == 0 else { return false }
        return own.st_dev != parent.st_dev && (access(path, W_OK) == 0 || errno != EROFS)
    }

    private static func hasName(in path: String, where matches: (String) -> Bool) -> Bool {
        (try? PosixStorage().list(path))?.contains(where: matches) == true
    }
}

/// The limits of this process's cgroup, in both versions. The tightest one of the group and the
/// groups above it counts.
///
///     /proc/self/cgroup      4:cpu,cpuacct:/a/b       version 1: a line for each hierarchy
///                            0::/a/b                  version 2
///     /proc/self/mountinfo   36 27 0:32 /a /sys/fs/cgroup rw - cgroup2 cgroup2 rw
///                                       │  └─ mount point      └─ type         └─ v1: controllers
///                                       └─ the group that is mounted there
package struct ControlGroup {
    private let read: (String) -> String?
    /// The directories of the group and the visible groups above it, innermost first.
    private let memoryFolders: [String]
    private let cpuFolders: [String]

    /// Version 1 shows a number near 2⁶³ for no limit.
    private static let unlimitedBytes = 1 << 60

    /// - Parameter read: returns the text of a file, or nil.
    package init(read: @escaping (String) -> String? = KernelFile.read) {
        self.read = read
        let groups = read("/proc/self/cgroup") ?? ""
        let mounts = (read("/proc/self/mountinfo") ?? "").split(separator: "\n").compactMap(
            Mount.init)
        memoryFolders = Self.folders(of: "memory", groups: groups, mounts: mounts)
        cpuFolders = Self.folders(of: "cpu", groups: groups, mounts: mounts)
    }

    /// Reads the memory limit in bytes; nil if there is none.
    ///
    /// `memory.high` counts, because the kernel all but stops a process that stays above it.
    package func memoryLimit() -> Int? {
        var limits = memoryFolders.flatMap { folder in
            ["memory.max", "memory.high", "memory.limit_in_bytes"].compactMap {
                words(folder, $0).first.flatMap { Int($0) }
            }
        }
        // Version 1 also tells the limit of groups that a container cannot see.
        let facts = memoryFolders.first.map { words($0, "memory.stat") } ?? []
        let inherited = facts.drop { $0 != "hierarchical_memory_limit" }.dropFirst().first
        if let bytes = inherited.flatMap({ Int($0) }) { limits.append(bytes) }
        return limits.filter { $0 > 0 && $0 < Self.unlimitedBytes }.min()
    }

    /// Reads the CPU quota in processors; nil if there is none.
    package func processorQuota() -> Double? {
        cpuFolders.compactMap { folder -> Double? in
            let fields = ["cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us"].flatMap {
                words(folder, $0)
            }
            guard fields.count == 2, let quota = Int(fields[0]), let period = Int(fields[1]),
                quota > 0, period > 0
            else { return nil }
            return Double(quota) / Double(period)
        }.min()
    }

    private func words(_ folder: String, _ name: String) -> [Substring] {
        read("\(folder)/\(name)")?.split { $0 == " " || $0 == "\n" } ?? []
    }

    private static func folders(
        of controller: Substring, groups: String, mounts: [Mount]
    ) -> [String] {
        let lines = groups.split(separator: "\n").map {
            $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
        }.filter { $0.count == 3 }
        // A machine can have both versions. Each controller is in one of them.
        let old = lines.first { $0[1].split(separator: ",").contains(controller) }
        guard let line = old ?? lines.first(where: { $0[1].isEmpty }) else { return [] }
        let group = line[2].split(separator: "/")
        // A later mount can hide an earlier one.
        let mount = mounts.last {
            (old == nil ? $0.isVersion2 : $0.controllers.contains(controller))
                && group.starts(with: $0.root)
        }
        guard let mount, !group.contains("..") else { return [] }
        let below = group.dropFirst(mount.root.count)
        return (0...below.count).reversed().map { depth in
            ([mount.point[...]] + below.prefix(depth)).joined(separator: "/")
        }
    }
}

/// A mounted hierarchy of cgroups.
private struct Mount {
    let root: [Substring]
    let point: String
    let isVersion2: Bool
    let controllers: [Substring]

    /// Returns nil for other file systems.
    init?(_ line: Substring) {
        let fields = line.split(separator: " ")
        guard let hyphen = fields.firstIndex(of: "-"), hyphen > 4, hyphen + 3 < fields.count,
            fields[hyphen + 1] == "cgroup" || fields[hyphen + 1] == "cgroup2"
        else { return nil }
        root = Self.unescaped(fields[3]).split(separator: "/")
        point = Self.unescaped(fields[4])
        isVersion2 = fields[hyphen + 1] == "cgroup2"
        controllers = fields[hyphen + 3].split(separator: ",")
    }

    /// The kernel writes spaces and backslashes as `\040` and `\134`.
    private static func unescaped(_ field: Substring) -> String {
        let parts = field.split(separator: "\\", omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(String(parts[0])) { text, part in
            guard let code = UInt8(part.prefix(3), radix: 8) else { return "\(text)\\\(part)" }
            return "\(text)\(Character(Unicode.Scalar(code)))\(part.dropFirst(3))"
        }
    }
}

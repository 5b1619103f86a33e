import Glibc

/// The size and free space of file systems, and the size and age of files on the disk.
enum DiskUsage {
    struct Space {
        var free: UInt64
        var total: UInt64
    }

    /// Returns nil if the file system does not report it.
    static func space(at path: String) -> Space? {
        var facts = statvfs()
        guard statvfs(path, &facts) == 0, facts.f_blocks > 0 else { return nil }
        func bytes(_ blocks: fsblkcnt_t) -> UInt64 {
            let product = UInt64(blocks).multipliedReportingOverflow(by: UInt64(facts.f_frsize))
            return product.overflow ? .max : product.partialValue
        }
        return Space(free: bytes(facts.f_bavail), total: bytes(facts.f_blocks))
    }

    /// The disk usage of all files in `directories`, without subdirectories. Unreadable files are
    /// ignored.
    static func bytes(of directories: [String]) -> UInt64 {
        // The unit of st_blocks is always 512 bytes.
        directories.flatMap(files).reduce(0) { $0 + UInt64(max(0, $1.st_blocks)) * 512 }
    }

    /// The last change of a file in `directory`, in Unix nanoseconds; nil if it has none.
    static func lastChange(in directory: String) -> Int64? {
        files(in: directory).map {
            Int64($0.st_mtim.tv_sec) &* 1_000_000_000 &+ Int64($0.st_mtim.tv_nsec)
        }.max()
    }

    private static func files(in directory: String) -> [stat] {
        guard let listing = opendir(directory) else { return [] }
        defer { closedir(listing) }
        var files: [stat] = []
        while let entry = readdir(listing) {
            var file = stat()
            let found = withUnsafePointer(to: &entry.pointee.d_name) { name in
                name.withMemoryRebound(to: CChar.self, capacity: Int(NAME_MAX) + 1) {
                    fstatat(dirfd(listing), $0, &file, AT_SYMLINK_NOFOLLOW)
                }
            }
            if found == 0, file.st_mode & S_IFMT == S_IFREG { files.append(file) }
        }
        return files
    }
}

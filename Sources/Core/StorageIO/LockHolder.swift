import Glibc

/// Finds the process that holds a file's lock, as far as this user may see it.
///
///     /proc/PID/fdinfo/FD    locks of an open file, of all kinds; only of processes of this user
///     /proc/locks            the process of a flock, but not of an open-file-description lock
enum LockHolder {
    /// Returns nil if the holder is on another machine, or hidden from this user.
    static func find(_ descriptor: Int32) -> Int32? {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { return nil }
        for process in names(in: "/proc").compactMap({ Int32($0) }).sorted()
        where holds(process, status) { return process }
        return listed(status)
    }

    private static func holds(_ process: Int32, _ file: stat) -> Bool {
        for name in names(in: "/proc/\(process)/fd") {
            var opened = stat()
            guard stat("/proc/\(process)/fd/\(name)", &opened) == 0,
                opened.st_ino == file.st_ino, opened.st_dev == file.st_dev
            else { continue }
            let lines = text(of: "/proc/\(process)/fdinfo/\(name)").split(separator: "\n")
            if lines.contains(where: { $0.hasPrefix("lock:") }) { return true }
        }
        return false
    }

    /// `1: FLOCK  ADVISORY  WRITE 11100 fe:00:16221752 0 EOF`
    private static func listed(_ file: stat) -> Int32? {
        for line in text(of: "/proc/locks").split(separator: "\n") {
            let words = line.split(separator: " ")
            guard words.count > 5, let process = Int32(words[4]), process > 0 else { continue }
            let fileID = words[5].split(separator: ":")
            guard fileID.count == 3, UInt32(fileID[0], radix: 16) == major(file.st_dev),
                UInt32(fileID[1], radix: 16) == minor(file.st_dev),
                UInt64(fileID[2]) == UInt64(file.st_ino)
            else { continue }
            return process
        }
        return nil
    }

    /// The kernel's encoding of device numbers for user space.
    private static func major(_ device: dev_t) -> UInt32 {
        UInt32(truncatingIfNeeded: (device >> 8 & 0xfff) | (device >> 32 & 0xffff_f000))
    }

    private static func minor(_ device: dev_t) -> UInt32 {
        UInt32(truncatingIfNeeded: (device & 0xff) | (device >> 12 & 0xffff_ff00))
    }

    private static func names(in directory: String) -> [String] {
        (try? PosixStorage().list(directory)) ?? []
    }

    /// Files in /proc report a size of 0, so this reads until the end.
    private static func text(of path: String) -> String {
        guard let file = try? PosixStorage().open(path, for: .reading) else { return "" }
        var bytes: [UInt8] = []
        while let piece = try? file.read(count: 1 << 16, at: bytes.count), !piece.isEmpty {
            bytes += piece
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
